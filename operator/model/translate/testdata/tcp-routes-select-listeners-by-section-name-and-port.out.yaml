gateways:
  team-a/tcp:
    TCPRoute team-a/to-all rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - postgres
        - redis
      backends:
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
    TCPRoute team-a/to-redis rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - redis
      backends:
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-tcp
    listener http:
      port: 80
      protocol: Http
    listener postgres:
      port: 5432
      protocol: Tcp
    listener redis:
      port: 6379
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
statuses:
  Gateway team-a/tcp:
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
    listener postgres:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
    listener redis:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
    listener tls:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TCPRoute team-a/to-all:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/tcp
    served: true
  TCPRoute team-a/to-others:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener that the parentRef selects in Gateway team-a/tcp accepts TCPRoutes; it needs protocol TCP, and its allowedRoutes.kinds must be empty or contain TCPRoute"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/tcp section http
    served: false
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: the parentRef selects a listener of Gateway team-a/tcp with protocol TLS, which accepts no TCPRoutes; use a TLSRoute, which also forwards the decrypted bytes if tls.mode is Terminate"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/tcp section tls
    served: false
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-a/tcp has no listener with name none; its listeners are: postgres (:5432), redis (:6379), http (:80), tls (:443)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/tcp section none
    served: false
  TCPRoute team-a/to-redis:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/tcp port 6379
    served: true
