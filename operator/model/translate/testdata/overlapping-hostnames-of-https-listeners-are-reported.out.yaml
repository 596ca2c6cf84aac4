gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener any-com:
      certificates:
      - name: bar-com
        namespace: team-a
      hostname: "*.example.com"
      port: 443
      protocol: Https
    listener clear:
      hostname: "*.example.com"
      port: 80
      protocol: Http
    listener foo-com:
      certificates:
      - name: foo-com
        namespace: team-a
      hostname: foo.example.com
      port: 443
      protocol: Https
    listener foo-org:
      certificates:
      - name: foo-org
        namespace: team-a
      hostname: foo.example.org
      port: 443
      protocol: Https
    listener other-port:
      certificates:
      - name: bar-com
        namespace: team-a
      hostname: "*.example.com"
      port: 8443
      protocol: Https
certificates:
  team-a/bar-com:
    certificates: 1
    dnsNames:
    - bar.example.com
    notAfter: 4102358400
  team-a/foo-com:
    certificates: 1
    dnsNames:
    - foo.example.com
    notAfter: 4102358400
  team-a/foo-org:
    certificates: 1
    dnsNames:
    - foo.example.org
    notAfter: 4102358400
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener any-com:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingHostnames @1: hostnames overlap with those of listener foo-com; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener clear:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener foo-com:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingHostnames @1: hostnames overlap with those of listener any-com; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener foo-org:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener other-port:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
