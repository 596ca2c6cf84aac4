notes:
- "added: Gateway default/example-gateway"
- "added: Service default/timeout-svc"
- "added: GatewayClass added"
gateways:
  default/example-gateway:
    HTTPRoute default/timeout-example rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: timeout-svc
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /timeout
      timeouts:
        backend_request_ms: 2000
        request_ms: 10000
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-default-example-gateway
    listener http:
      port: 80
      protocol: Http
backends:
  "default/timeout-svc:8080":
    endpoints: []
    protocol: Http1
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
  HTTPRoute default/timeout-example:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway
    served: true
