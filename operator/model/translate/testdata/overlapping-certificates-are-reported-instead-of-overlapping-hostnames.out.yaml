gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener all:
      certificates:
      - name: foo
        namespace: team-a
      port: 443
      protocol: Https
    listener bar:
      certificates:
      - name: any
        namespace: team-a
      hostname: bar.example.com
      port: 443
      protocol: Https
    listener foo:
      certificates:
      - name: any
        namespace: team-a
      hostname: foo.example.com
      port: 443
      protocol: Https
certificates:
  team-a/any:
    certificates: 1
    dnsNames:
    - "*.example.com"
    notAfter: 4102358400
  team-a/foo:
    certificates: 1
    dnsNames:
    - foo.example.com
    notAfter: 4102358400
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener all:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener foo, bar; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener bar:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener foo, all; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener foo:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener bar, all; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
