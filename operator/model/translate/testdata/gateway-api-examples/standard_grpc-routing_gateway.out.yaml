notes:
- "added: Service default/example-svc"
- "added: GatewayClass example-gateway-class"
- "added: Secret default/example-com-cert"
gateways:
  default/example-gateway:
    GRPCRoute default/example-route rule 0:
      attachments:
      - hosts:
        - host: example.com
          route_host: example.com
        listeners:
        - grpc
      backends:
      - target:
          Backend:
            name: example-svc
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
      uid: uid-of-example-gateway
    listener grpc:
      certificates:
      - name: example-com-cert
        namespace: default
      port: 50051
      protocol: Https
backends:
  "default/example-svc:50051":
    endpoints: []
    protocol: Http1
certificates:
  default/example-com-cert:
    certificates: 1
    dnsNames:
    - example.com
statuses:
  GRPCRoute default/example-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway
    served: true
  Gateway default/example-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener grpc:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
