notes:
- "added: Service default/bar-app"
- "added: Service default/foo-app"
- "added: Service default/foo-orders-app"
- "added: GatewayClass prod"
- "added: Secret default/example-com"
gateways:
  default/example-gateway:
    HTTPRoute default/bar rule 0:
      attachments:
      - hosts:
        - host: bar.example.com
          route_host: bar.example.com
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: bar-app
            namespace: default
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute default/foo rule 0:
      attachments:
      - hosts:
        - host: foo.example.com
          route_host: foo.example.com
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: foo-app
            namespace: default
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute default/foo rule 1:
      attachments:
      - hosts:
        - host: foo.example.com
          route_host: foo.example.com
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: foo-orders-app
            namespace: default
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /orders
    HTTPRoute default/tls-redirect rule 0:
      attachments:
      - hosts:
        - host: bar.example.com
          route_host: bar.example.com
        - host: foo.example.com
          route_host: foo.example.com
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Redirect:
          port: 443
          scheme: https
          status: 302
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-example-gateway
    listener http:
      hostname: "*.example.com"
      port: 80
      protocol: Http
    listener https:
      certificates:
      - name: example-com
        namespace: default
      hostname: "*.example.com"
      port: 443
      protocol: Https
backends:
  "default/bar-app:80":
    endpoints: []
    protocol: Http1
  "default/foo-app:80":
    endpoints: []
    protocol: Http1
  "default/foo-orders-app:80":
    endpoints: []
    protocol: Http1
certificates:
  default/example-com:
    certificates: 1
    dnsNames:
    - "*.example.com"
statuses:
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
    listener https:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute default/bar:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway section https
    served: true
  HTTPRoute default/foo:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway section https
    served: true
  HTTPRoute default/tls-redirect:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway section http
    served: true
