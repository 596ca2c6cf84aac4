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
      filters:
      - Cors:
          allow_credentials: true
          allow_headers:
          - Content-Type
          allow_methods:
          - GET
          - PUT
          allow_origins:
          - https://example.com
          - https://*.example.com
          - http://localhost:3000
          expose_headers:
          - X-Total
          max_age_secs: 600
      matches:
      - path:
          Prefix: /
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
      - Cors:
          allow_credentials: false
          allow_origins:
          - "*"
          expose_headers:
          - "*"
          max_age_secs: 5
      matches:
      - path:
          Prefix: /all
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
    - "PartiallyInvalid=True UnsupportedValue @1: Dropped Rule 2, 3: spec.rules[2].filters[0].cors.allowOrigins: \"https://example.com:70000\" is not an origin; use for example https://example.com, https://*.example.com or http://localhost:3000; spec.rules[3].backendRefs[0].filters[0]: filter type CORS is not supported for a single backend; move it to the filters of the rule"
    parent: Gateway team-a/web
    served: true
