gateways:
  team-a/web:
    HTTPRoute team-a/app rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
      port: 80
      protocol: Http
  team-b/closed:
    gateway:
      generation: 1
      tenant:
        Namespace: team-b
      uid: uid-of-closed
    listener http:
      port: 80
      protocol: Http
  team-b/web:
    HTTPRoute team-a/app rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: team-b
      uid: uid-of-web
    listener http:
      port: 8080
      protocol: Http
backends:
  "team-a/app:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  Gateway team-b/closed:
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
  Gateway team-b/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/app:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/web
    served: true
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener of Gateway team-b/closed allows HTTPRoutes from namespace team-a; check its allowedRoutes"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/closed
    served: false
