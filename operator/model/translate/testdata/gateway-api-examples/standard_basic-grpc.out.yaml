notes:
- "added: Service default/my-service1"
- "added: Service default/my-service2"
- "added: GatewayClass example"
- "added: Secret default/example-com-cert"
gateways:
  default/my-gateway:
    GRPCRoute default/grpc-app-1 rule 0:
      attachments:
      - hosts:
        - host: example.com
          route_host: example.com
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: my-service1
            namespace: default
            port: 50051
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Exact: /com.example.User/Login
    GRPCRoute default/grpc-app-1 rule 1:
      attachments:
      - hosts:
        - host: example.com
          route_host: example.com
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: my-service2
            namespace: default
            port: 50051
        weight: 1
      created_at: 1704067200
      matches:
      - headers:
        - name: magic
          value:
            Exact: foo
        path:
          Exact: /com.example.Things/DoThing
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-my-gateway
    listener https:
      certificates:
      - name: example-com-cert
        namespace: default
      port: 50051
      protocol: Https
backends:
  "default/my-service1:50051":
    endpoints: []
    protocol: Http1
  "default/my-service2:50051":
    endpoints: []
    protocol: Http1
certificates:
  default/example-com-cert:
    certificates: 1
    dnsNames:
    - example.com
statuses:
  GRPCRoute default/grpc-app-1:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/my-gateway
    served: true
  Gateway default/my-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener https:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
