notes:
- "added: Gateway default/redirect-gateway"
- "added: Service default/example-svc"
- "added: GatewayClass added"
gateways:
  default/redirect-gateway:
    HTTPRoute default/https-route rule 0:
      attachments:
      - hosts:
        - host: redirect.example
          route_host: redirect.example
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: example-svc
            namespace: default
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-default-redirect-gateway
    listener https:
      port: 80
      protocol: Http
backends:
  "default/example-svc:80":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/redirect-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener https:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute default/https-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/redirect-gateway section https
    served: true
