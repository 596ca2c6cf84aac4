notes:
- "added: Gateway default/redirect-gateway"
- "added: GatewayClass added"
gateways:
  default/redirect-gateway:
    HTTPRoute default/http-filter-redirect rule 0:
      attachments:
      - hosts:
        - host: redirect.example
          route_host: redirect.example
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Redirect:
          scheme: https
          status: 301
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-default-redirect-gateway
    listener http:
      port: 80
      protocol: Http
statuses:
  Gateway default/redirect-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute default/http-filter-redirect:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/redirect-gateway section http
    served: true
