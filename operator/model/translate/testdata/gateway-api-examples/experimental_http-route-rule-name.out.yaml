notes:
- "added: Gateway default/example-gateway"
- "added: Service default/backend-mirror-svc"
- "added: Service default/backend-svc"
- "added: GatewayClass added"
gateways:
  default/example-gateway:
    HTTPRoute default/example-route rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: backend-mirror-svc
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - method: GET
        path:
          Prefix: /
      name: read-only
    HTTPRoute default/example-route rule 1:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: backend-svc
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - method: POST
        path:
          Prefix: /
      - method: PATCH
        path:
          Prefix: /
      - method: DELETE
        path:
          Prefix: /
      name: write-only
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-default-example-gateway
    listener http:
      port: 80
      protocol: Http
backends:
  "default/backend-mirror-svc:8080":
    endpoints: []
    protocol: Http1
  "default/backend-svc:8080":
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
  HTTPRoute default/example-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway
    served: true
