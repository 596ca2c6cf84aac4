notes:
- "added: GatewayClass example"
- "added: Secret default/foo-example-com-cert"
- "added: Secret default/bar-example-com-cert"
gateways:
  default/tls-basic:
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-tls-basic
    listener bar-https:
      certificates:
      - name: bar-example-com-cert
        namespace: default
      hostname: bar.example.com
      port: 443
      protocol: Https
    listener foo-https:
      certificates:
      - name: foo-example-com-cert
        namespace: default
      hostname: foo.example.com
      port: 443
      protocol: Https
certificates:
  default/bar-example-com-cert:
    certificates: 1
    dnsNames:
    - bar.example.com
  default/foo-example-com-cert:
    certificates: 1
    dnsNames:
    - foo.example.com
statuses:
  Gateway default/tls-basic:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener bar-https:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener foo-https:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
