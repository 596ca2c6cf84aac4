notes:
- "added: GatewayClass example"
- "added: Secret default/foo-example-com-cert"
- "added: Secret default/wildcard-example-com-cert"
gateways:
  default/wildcard-tls-gateway:
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-wildcard-tls-gateway
    listener foo-https:
      certificates:
      - name: foo-example-com-cert
        namespace: default
      hostname: foo.example.com
      port: 443
      protocol: Https
    listener wildcard-https:
      certificates:
      - name: wildcard-example-com-cert
        namespace: default
      hostname: "*.example.com"
      port: 443
      protocol: Https
certificates:
  default/foo-example-com-cert:
    certificates: 1
    dnsNames:
    - foo.example.com
  default/wildcard-example-com-cert:
    certificates: 1
    dnsNames:
    - "*.example.com"
statuses:
  Gateway default/wildcard-tls-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener foo-https:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener wildcard-https; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener wildcard-https:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener foo-https; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
