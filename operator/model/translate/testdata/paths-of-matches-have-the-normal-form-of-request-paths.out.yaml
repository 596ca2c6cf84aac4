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
          Exact: /~user/caf%C3%A9
      - path:
          Prefix: /admin
    HTTPRoute team-a/app rule 1:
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
      filters:
      - Rewrite:
          path:
            Prefix: /~a/b/
      matches:
      - path:
          Prefix: /rewritten
    HTTPRoute team-a/app rule 2:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Redirect:
          path:
            Full: /new?from=old
          status: 302
      matches:
      - path:
          Prefix: /moved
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
    - "PartiallyInvalid=True UnsupportedValue @1: Dropped Rule 3, 4: spec.rules[3].matches[0].path.value: \"/back%5cslash\" matches no valid request; escape non-ASCII characters and remove encoded slashes and backslashes; spec.rules[4].filters[0].path.replaceFullPath: \"/a b\" is not a valid path; escape spaces, ?, # and non-ASCII characters, and remove encoded slashes and backslashes"
    parent: Gateway team-a/web
    served: true
