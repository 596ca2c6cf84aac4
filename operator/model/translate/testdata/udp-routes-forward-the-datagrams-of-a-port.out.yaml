gateways:
  team-a/dns:
    TCPRoute team-a/dns rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - tcp
      backends:
      - target:
          Backend:
            name: resolver
            namespace: team-a
            port: 53
        weight: 1
      created_at: 1704067200
    UDPRoute team-a/dns rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - udp
      backends:
      - target:
          Backend:
            name: resolver
            namespace: team-a
            port: 53
            transport: Udp
        weight: 3
      - target: Invalid
        weight: 1
      created_at: 1704067200
    UDPRoute team-a/mistaken rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - udp
      backends:
      - target: Invalid
        weight: 1
      created_at: 1704067200
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-dns
    listener tcp:
      port: 53
      protocol: Tcp
    listener udp:
      port: 53
      protocol: Udp
backends:
  "team-a/resolver:53":
    endpoints:
    - 10.0.0.7:1053
    protocol: Http1
  "team-a/resolver:53/UDP":
    endpoints:
    - 10.0.0.7:2053
    protocol: Http1
statuses:
  Gateway team-a/dns:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tcp:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
    listener udp:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - UDPRoute
  TCPRoute team-a/dns:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/dns
    served: true
  UDPRoute team-a/dns:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[1]: Service team-a/missing does not exist"
    parent: Gateway team-a/dns
    served: true
  UDPRoute team-a/mistaken:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener that the parentRef selects in Gateway team-a/dns accepts UDPRoutes; it needs protocol UDP, and its allowedRoutes.kinds must be empty or contain UDPRoute"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service team-a/app has no UDP port 80; its ports are: 80/TCP"
    parent: Gateway team-a/dns section tcp
    served: false
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service team-a/app has no UDP port 80; its ports are: 80/TCP"
    parent: Gateway team-a/dns section udp
    served: true
