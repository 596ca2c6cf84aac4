notes:
- "added: Service default/my-service1"
- "added: Service default/my-service2"
- "added: GatewayClass example"
gateways:
  default/my-gateway:
    HTTPRoute default/http-app-1 rule 0:
      attachments:
      - hosts:
        - host: foo.com
          route_host: foo.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: my-service1
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /bar
    HTTPRoute default/http-app-1 rule 1:
      attachments:
      - hosts:
        - host: foo.com
          route_host: foo.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: my-service2
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - headers:
        - name: magic
          value:
            Exact: foo
        method: GET
        path:
          Prefix: /some/thing
        query:
        - name: great
          value:
            Exact: example
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-my-gateway
    listener http:
      port: 80
      protocol: Http
backends:
  "default/my-service1:8080":
    endpoints: []
    protocol: Http1
  "default/my-service2:8080":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/my-gateway:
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
  HTTPRoute default/http-app-1:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/my-gateway
    served: true
