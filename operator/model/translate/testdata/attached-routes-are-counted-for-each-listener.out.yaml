gateways:
  team-a/web:
    HTTPRoute team-a/both rule 0:
      attachments:
      - hosts:
        - host: bar.example.com
        listeners:
        - bar
      - hosts:
        - host: foo.example.com
        listeners:
        - foo
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/of-foo rule 0:
      attachments:
      - hosts:
        - host: foo.example.com
          route_host: foo.example.com
        listeners:
        - foo
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/twice-the-same rule 0:
      attachments:
      - hosts:
        - host: bar.example.com
        listeners:
        - bar
      - hosts:
        - host: foo.example.com
        listeners:
        - foo
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/unresolved-still-counts rule 0:
      attachments:
      - hosts:
        - host: foo.example.com
        listeners:
        - foo
      backends:
      - target: Invalid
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
    listener bar:
      hostname: bar.example.com
      port: 80
      protocol: Http
    listener foo:
      hostname: foo.example.com
      port: 80
      protocol: Http
    listener unattached:
      hostname: none.example.com
      port: 8080
      protocol: Http
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener bar:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener foo:
      attachedRoutes: 4
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener unattached:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/both:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web port 80
    served: true
  HTTPRoute team-a/not-accepted:
  - conditions:
    - "Accepted=False NoMatchingListenerHostname @1: the route's hostnames (not-accepted.test.com) match no listener of Gateway team-a/web; its listeners are: foo (foo.example.com:80), bar (bar.example.com:80), unattached (none.example.com:8080)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section foo
    served: false
  HTTPRoute team-a/not-accepted-for-its-rules:
  - conditions:
    - "Accepted=False UnsupportedValue @1: no rule can be served: spec.rules[0].matches[0].path.value: \"/a(\": unclosed group; correct the regular expression"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section foo
    served: false
  HTTPRoute team-a/of-foo:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/twice-the-same:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section foo
    served: true
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section bar
    served: true
  HTTPRoute team-a/unresolved-still-counts:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service team-a/no-such-service does not exist"
    parent: Gateway team-a/web section foo
    served: true
