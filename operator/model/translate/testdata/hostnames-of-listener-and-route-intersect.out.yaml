gateways:
  team-a/web:
    HTTPRoute team-a/exact-in-exact rule 0:
      attachments:
      - hosts:
        - host: very.specific.com
          route_host: very.specific.com
        listeners:
        - exact
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/exact-in-wildcard rule 0:
      attachments:
      - hosts:
        - host: foo.bar.wildcard.io
          route_host: foo.bar.wildcard.io
        - host: foo.wildcard.io
          route_host: foo.wildcard.io
        listeners:
        - wildcard
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/no-hostname rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - all
      - hosts:
        - host: very.specific.com
        listeners:
        - exact
      - hosts:
        - host: "*.wildcard.io"
        listeners:
        - wildcard
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/wildcard-in-wildcard rule 0:
      attachments:
      - hosts:
        - host: "*.deeper.wildcard.io"
          route_host: "*.deeper.wildcard.io"
        - host: "*.wildcard.io"
          route_host: "*.wildcard.io"
        listeners:
        - wildcard
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/wildcard-over-exact rule 0:
      attachments:
      - hosts:
        - host: very.specific.com
          route_host: "*.specific.com"
        listeners:
        - exact
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/with-all rule 0:
      attachments:
      - hosts:
        - host: "*.second.com"
          route_host: "*.second.com"
        - host: first.com
          route_host: first.com
        listeners:
        - all
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener all:
      port: 8080
      protocol: Http
    listener exact:
      hostname: very.specific.com
      port: 80
      protocol: Http
    listener wildcard:
      hostname: "*.wildcard.io"
      port: 80
      protocol: Http
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener all:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener exact:
      attachedRoutes: 3
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener wildcard:
      attachedRoutes: 3
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/exact-in-exact:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web port 80
    served: true
  HTTPRoute team-a/exact-in-wildcard:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web port 80
    served: true
  HTTPRoute team-a/no-hostname:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/nothing-in-common:
  - conditions:
    - "Accepted=False NoMatchingListenerHostname @1: the route's hostnames (specific.but.wrong.com, wildcard.io) match no listener of Gateway team-a/web; its listeners are: exact (very.specific.com:80), wildcard (*.wildcard.io:80), all (:8080)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web port 80
    served: false
  HTTPRoute team-a/wildcard-in-wildcard:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web port 80
    served: true
  HTTPRoute team-a/wildcard-over-exact:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web port 80
    served: true
  HTTPRoute team-a/with-all:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section all
    served: true
