gateways:
  team-a/web:
    HTTPRoute team-a/app rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - filters:
        - RequestHeaders:
            set:
            - name: x-backend
              value: one
        target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
      filters:
      - ResponseHeaders:
          add:
          - name: x-response
            value: a
          remove:
          - server
      - RequestHeaders:
          add:
          - name: x-add
            value: c
          remove:
          - x-remove
          set:
          - name: x-set
            value: b
      - Rewrite:
          hostname: new.example.com
          path:
            Prefix: /new
      matches:
      - path:
          Prefix: /old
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
            Full: /replaced
      matches:
      - path:
          Exact: /full
    HTTPRoute team-a/app rule 2:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Redirect:
          hostname: example.org
          path:
            Prefix: /elsewhere
          port: 8443
          scheme: https
          status: 301
      matches:
      - path:
          Prefix: /redirect
    HTTPRoute team-a/app rule 3:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Redirect:
          hostname: example.org
          status: 302
      matches:
      - path:
          Prefix: /redirect-default
    HTTPRoute team-a/app rule 4:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Redirect:
          status: 303
      matches:
      - path:
          Prefix: /see-other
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
    parent: Gateway team-a/web
    served: true
