gateways:
  team-a/web:
    HTTPRoute team-a/invalid rule 0:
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
          Prefix: /served
    HTTPRoute team-a/valid rule 0:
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
      - headers:
        - name: x-version
          value:
            Regex: v[2-9]
        - name: x-canary
          value:
            Exact: "yes"
        path:
          Regex: /users/[0-9]+(/.*)?
        query:
        - name: lang
          value:
            Regex: de|fr
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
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
    listener http:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/invalid:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    - "PartiallyInvalid=True UnsupportedValue @1: Dropped Rule 1, 2, 3, 4: spec.rules[1].matches[0].path.value: \"/a(\": unclosed group; correct the regular expression; spec.rules[2].matches[0].path.value: \"users/.*\" matches no path, because it must match the whole path; begin it with / or .*; spec.rules[3].matches[0].headers[0].value: \"[a&&b]\": && has a special meaning in character classes of some engines; escape it with \\; spec.rules[4].matches[0].queryParams[0].value: \"(a{1000}){1000}\": the regular expression is too complex; shorten it, or repeat parts of it less often"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/valid:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
