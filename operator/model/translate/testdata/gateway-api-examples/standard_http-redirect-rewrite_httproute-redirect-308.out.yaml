notes:
- "added: Gateway default/redirect-gateway"
- "added: GatewayClass added"
gateways:
  default/redirect-gateway:
    HTTPRoute default/permanent-method-preserving-redirect rule 0:
      attachments:
      - hosts:
        - host: api.example.com
          route_host: api.example.com
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Redirect:
          path:
            Full: /new-api
          status: 308
      matches:
      - path:
          Prefix: /old-api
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
  HTTPRoute default/permanent-method-preserving-redirect:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/redirect-gateway
    served: true
