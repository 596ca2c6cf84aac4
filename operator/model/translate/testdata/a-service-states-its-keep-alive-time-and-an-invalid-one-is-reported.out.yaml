gateways:
  team-a/web:
    HTTPRoute team-a/shop rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: valid
            namespace: team-a
            port: 80
        weight: 1
      - target:
          Backend:
            name: invalid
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
backends:
  "team-a/invalid:80":
    endpoints: []
    protocol: Http1
  "team-a/valid:80":
    endpoints: []
    keepAliveMs: 5000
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
  HTTPRoute team-a/shop:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False UnsupportedValue @1: spec.rules[0].backendRefs[1]: Service team-a/invalid is served, but its annotation shardway.dev/keep-alive-timeout must be a duration such as 5s, from 1ms to 1h"
    parent: Gateway team-a/web
    served: true
