gateways:
  team-a/hostname:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-hostname
  team-a/ip:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-ip
    listener http:
      port: 80
      protocol: Http
statuses:
  Gateway team-a/hostname:
    conditions:
    - "Accepted=False UnsupportedAddress @1: spec.addresses: type Hostname is not supported; use IPAddress"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  Gateway team-a/ip:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
