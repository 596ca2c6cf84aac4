notes:
- "added: Gateway default/example-gateway"
- "added: Service default/bar-svc"
- "added: Service default/bar-svc-canary"
- "added: GatewayClass added"
gateways:
  default/example-gateway:
    GRPCRoute default/bar-route rule 0:
      attachments:
      - hosts:
        - host: bar.example.com
          route_host: bar.example.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: bar-svc-canary
            namespace: default
            port: 50051
        weight: 1
      created_at: 1704067200
      matches:
      - headers:
        - name: env
          value:
            Exact: canary
        path:
          Prefix: /
    GRPCRoute default/bar-route rule 1:
      attachments:
      - hosts:
        - host: bar.example.com
          route_host: bar.example.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: bar-svc
            namespace: default
            port: 50051
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-default-example-gateway
    listener http:
      port: 80
      protocol: Http
backends:
  "default/bar-svc-canary:50051":
    endpoints: []
    protocol: Http1
  "default/bar-svc:50051":
    endpoints: []
    protocol: Http1
statuses:
  GRPCRoute default/bar-route:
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
