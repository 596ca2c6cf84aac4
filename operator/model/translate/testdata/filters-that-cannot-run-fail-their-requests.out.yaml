gateways:
  team-a/web:
    HTTPRoute team-a/app rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Fail: 500
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/app rule 1:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - ExternalAuth:
          body_bytes_max: 0
          copies_only_listed: true
          protocol:
            Http:
              path_prefix: ""
          target: Invalid
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/app rule 2:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Fail: 500
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/app rule 3:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - filters:
        - Fail: 500
        target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/app rule 4:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Fail: 500
      matches:
      - path:
          Prefix: /staff
      - path:
          Regex: /admin(/.*)?
      widened:
      - 1
    HTTPRoute team-a/app rule 5:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Fail: 500
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/app rule 6:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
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
    listener forbidden:
      filters:
      - ExternalAuth:
          body_bytes_max: 0
          copies_only_listed: true
          protocol:
            Http:
              path_prefix: ""
          target: Invalid
      port: 81
      protocol: Http
    listener http:
      port: 80
      protocol: Http
    listener invalid:
      filters:
      - Fail: 500
      port: 82
      protocol: Http
    listener missing:
      filters:
      - Fail: 500
      port: 83
      protocol: Http
backends:
  "team-a/app:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: http, forbidden, missing; not accepted: invalid: filters.requests[0]: externalAuth.forwardBody.maxSize: use at most 1048576"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: forbidden; missing"
    listener forbidden:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False RefNotPermitted @1: filters.requests[0]: externalAuth.backendRef: reference from Gateway in namespace team-a to Service team-b/app is not permitted; a ReferenceGrant in namespace team-b must allow it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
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
    listener invalid:
      attachedRoutes: 0
      conditions:
      - "Accepted=False InvalidListenerFilter @1: filters.requests[0]: externalAuth.forwardBody.maxSize: use at most 1048576"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener missing:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidListenerFilterRef @1: filters.requests[0]: RouteFilter team-a/gone does not exist; its requests get status 500"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/app:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False InvalidFilter @1: spec.rules[0].filters[0]: RouteFilter team-a/dollar: spec.pathRewrite.substitution: write groups as \\1, not as $1; its requests get status 500; spec.rules[1].filters[0]: externalAuth.backendRef: Service team-a/gone does not exist; spec.rules[2]: sessionPersistence.cookie.path: must begin with / and must not contain spaces or semicolons; until then, the requests of this rule get status 500; spec.rules[3].backendRefs[0].filters: ExternalAuth and ExtensionRef are not supported on a backendRef, so its requests get status 500; move them to the rule; spec.rules[4].matches[1].path.value: \"^/admin/v(1\": unclosed group; correct the regular expression; until then, the requests of this rule get status 500; and 2 more"
    parent: Gateway team-a/web section http
    served: true
