notes:
- "added: Gateway default/mirror-gateway"
- "added: Service default/foo-v1"
- "added: Service default/foo-v2"
- "added: GatewayClass added"
gateways:
  default/mirror-gateway:
    HTTPRoute default/http-filter-mirror rule 0:
      attachments:
      - hosts:
        - host: mirror.example
          route_host: mirror.example
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: foo-v1
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
      filters:
      - Mirror:
          denominator: 100
          numerator: 100
          target:
            Backend:
              name: foo-v2
              namespace: default
              port: 8080
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-default-mirror-gateway
    listener http:
      port: 80
      protocol: Http
backends:
  "default/foo-v1:8080":
    endpoints: []
    protocol: Http1
  "default/foo-v2:8080":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/mirror-gateway:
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
  HTTPRoute default/http-filter-mirror:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/mirror-gateway
    served: true
