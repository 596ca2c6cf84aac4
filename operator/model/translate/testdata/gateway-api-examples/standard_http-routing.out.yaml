notes:
- "added: Service default/bar-svc"
- "added: Service default/bar-svc-canary"
- "added: Service default/example-svc"
- "added: Service default/foo-svc"
- "added: GatewayClass example-gateway-class"
gateways:
  default/example-gateway:
    HTTPRoute default/bar-route rule 0:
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
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - headers:
        - name: env
          value:
            Exact: canary
        path:
          Prefix: /
    HTTPRoute default/bar-route rule 1:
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
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute default/example-route rule 0:
      attachments:
      - hosts:
        - host: example.com
          route_host: example.com
        listeners:
        - http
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
    HTTPRoute default/foo-route rule 0:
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
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /login
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-example-gateway
    listener http:
      port: 80
      protocol: Http
backends:
  "default/bar-svc-canary:8080":
    endpoints: []
    protocol: Http1
  "default/bar-svc:8080":
    endpoints: []
    protocol: Http1
  "default/example-svc:80":
    endpoints: []
    protocol: Http1
  "default/foo-svc:8080":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/example-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 3
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute default/bar-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway
    served: true
  HTTPRoute default/example-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway
    served: true
  HTTPRoute default/foo-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway
    served: true
