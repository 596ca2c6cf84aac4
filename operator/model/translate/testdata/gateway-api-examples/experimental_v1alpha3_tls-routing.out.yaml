notes:
- "added: Service default/example-svc"
- "added: GatewayClass example-gateway-class"
gateways:
  default/example-gateway:
    TLSRoute default/example-route rule 0:
      attachments:
      - hosts:
        - host: example.com
          route_host: example.com
        listeners:
        - tls
      backends:
      - target:
          Backend:
            name: example-svc
            namespace: default
            port: 443
        weight: 1
      created_at: 1704067200
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-example-gateway
    listener tls:
      port: 443
      protocol:
        Tls: Passthrough
backends:
  "default/example-svc:443":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/example-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tls:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TLSRoute default/example-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway section tls
    served: true
