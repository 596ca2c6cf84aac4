notes:
- "added: Service default/foo-svc"
- "added: GatewayClass example"
gateways:
  default/prod-web:
    HTTPRoute default/foo rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - prod-web-gw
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
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-prod-web
    listener prod-web-gw:
      port: 80
      protocol: Http
backends:
  "default/foo-svc:8080":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/prod-web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener prod-web-gw:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute default/foo:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/prod-web
    served: true
