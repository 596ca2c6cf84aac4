gateways:
  team-a/tcp:
    TCPRoute team-a/not-permitted rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - tcp
      backends:
      - target: Invalid
        weight: 1
      - target: Invalid
        weight: 1
      created_at: 1704067200
    TCPRoute team-a/tcp rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - tcp
      backends:
      - target:
          Backend:
            name: secure
            namespace: team-a
            port: 443
        weight: 70
      - target: Invalid
        weight: 20
      - target: Invalid
        weight: 1
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 0
      created_at: 1704067200
    TLSRoute team-a/permitted rule 0:
      attachments:
      - hosts:
        - host: a.example.com
          route_host: a.example.com
        listeners:
        - tls
      backends:
      - target:
          Backend:
            name: app
            namespace: team-b
            port: 80
        weight: 1
      created_at: 1704067200
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-tcp
    listener tcp:
      port: 5432
      protocol: Tcp
    listener tls:
      port: 443
      protocol:
        Tls: Passthrough
backends:
  "team-a/app:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
  "team-a/secure:443":
    endpoints:
    - 127.0.0.1:9003
    protocol: Http1
  "team-b/app:80":
    endpoints:
    - 127.0.0.1:9002
    protocol: Http1
statuses:
  Gateway team-a/tcp:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tcp:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
    listener tls:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TCPRoute team-a/not-permitted:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False RefNotPermitted @1: spec.rules[0].backendRefs[0]: reference from TCPRoute in namespace team-a to Service team-b/app is not permitted; a ReferenceGrant in namespace team-b must allow it; spec.rules[0].backendRefs[1]: kind Deployment of group \"apps\" is not supported; use a Service or an XBackend"
    parent: Gateway team-a/tcp
    served: true
  TCPRoute team-a/tcp:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[1]: Service team-a/missing does not exist; spec.rules[0].backendRefs[2]: Service team-a/secure has no TCP port 53; its ports are: 443/TCP, 53/UDP"
    parent: Gateway team-a/tcp
    served: true
  TLSRoute team-a/permitted:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/tcp
    served: true
