notes:
- "added: Service default/my-service-2"
- "added: GatewayClass default-match-example"
gateways:
  default/default-match-gw:
    HTTPRoute default/default-match-route rule 0:
      attachments:
      - hosts:
        - host: default-match.com
          route_host: default-match.com
        listeners:
        - http
      backends:
      - target: Invalid
        weight: 1
      created_at: 1704067200
      matches:
      - headers:
        - name: magic
          value:
            Exact: default-match
        path:
          Prefix: /
    HTTPRoute default/default-match-route rule 1:
      attachments:
      - hosts:
        - host: default-match.com
          route_host: default-match.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: my-service-2
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Exact: /example/exact
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-default-match-gw
    listener http:
      port: 80
      protocol: Http
backends:
  "default/my-service-2:8080":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/default-match-gw:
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
  HTTPRoute default/default-match-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False InvalidKind @1: spec.rules[0].backendRefs[0]: kind CustomBackend of group \"acme.io\" is not supported; use a Service or an XBackend"
    parent: Gateway default/default-match-gw
    served: true
