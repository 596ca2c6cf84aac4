gateways:
  team-a/web:
    HTTPRoute team-a/by-both rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - three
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
    HTTPRoute team-a/by-port rule 0:
      attachments:
      - hosts:
        - host: a.example.com
        listeners:
        - one
      - hosts:
        - host: b.example.com
        listeners:
        - two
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
    HTTPRoute team-a/by-section rule 0:
      attachments:
      - hosts:
        - host: b.example.com
        listeners:
        - two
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
    HTTPRoute team-a/by-two-sections rule 0:
      attachments:
      - hosts:
        - host: a.example.com
        listeners:
        - one
      - hosts:
        - {}
        listeners:
        - three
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
    listener one:
      hostname: a.example.com
      port: 80
      protocol: Http
    listener three:
      port: 8080
      protocol: Http
    listener two:
      hostname: b.example.com
      port: 80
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
    listener one:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener three:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener two:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/by-both:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section three port 8080
    served: true
  HTTPRoute team-a/by-port:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web port 80
    served: true
  HTTPRoute team-a/by-section:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section two
    served: true
  HTTPRoute team-a/by-two-sections:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section three
    served: true
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section one
    served: true
