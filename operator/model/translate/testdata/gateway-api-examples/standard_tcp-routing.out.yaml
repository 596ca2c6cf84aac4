notes:
- "added: Service default/my-foo-service"
- "added: GatewayClass example-gateway-class"
gateways:
  default/my-tcp-gateway:
    TCPRoute default/tcp-app-1 rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - foo
      backends:
      - target:
          Backend:
            name: my-foo-service
            namespace: default
            port: 6000
        weight: 1
      created_at: 1704067200
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-my-tcp-gateway
    listener foo:
      port: 8080
      protocol: Tcp
backends:
  "default/my-foo-service:6000":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/my-tcp-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener foo:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
  TCPRoute default/tcp-app-1:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/my-tcp-gateway section foo
    served: true
