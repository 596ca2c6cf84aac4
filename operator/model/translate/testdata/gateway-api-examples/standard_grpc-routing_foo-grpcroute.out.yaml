notes:
- "added: Gateway default/example-gateway"
- "added: Service default/foo-svc"
- "added: GatewayClass added"
gateways:
  default/example-gateway:
    GRPCRoute default/foo-route rule 0:
      attachments:
      - hosts:
        - host: foo.example.com
          route_host: foo.example.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: foo-svc
            namespace: default
            port: 50051
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Exact: /com.example/Login
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-default-example-gateway
    listener http:
      port: 80
      protocol: Http
backends:
  "default/foo-svc:50051":
    endpoints: []
    protocol: Http1
statuses:
  GRPCRoute default/foo-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway
    served: true
  Gateway default/example-gateway:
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
