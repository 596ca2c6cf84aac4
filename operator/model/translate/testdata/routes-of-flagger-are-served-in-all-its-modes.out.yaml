gateways:
  team-a/web:
    HTTPRoute team-a/ab-test rule 0:
      attachments:
      - hosts:
        - host: ab.test
          route_host: ab.test
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: app-primary
            namespace: team-a
            port: 80
        weight: 0
      - target:
          Backend:
            name: app-canary
            namespace: team-a
            port: 80
        weight: 100
      created_at: 1704067200
      matches:
      - headers:
        - name: user-agent
          value:
            Regex: .*Firefox.*
        path:
          Prefix: /
      - headers:
        - name: x-canary
          value:
            Exact: insider
        path:
          Prefix: /
    HTTPRoute team-a/ab-test rule 1:
      attachments:
      - hosts:
        - host: ab.test
          route_host: ab.test
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: app-primary
            namespace: team-a
            port: 80
        weight: 100
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/affinity rule 0:
      attachments:
      - hosts:
        - host: affinity.test
          route_host: affinity.test
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: app-primary
            namespace: team-a
            port: 80
        weight: 0
      - target:
          Backend:
            name: app-canary
            namespace: team-a
            port: 80
        weight: 100
      created_at: 1704067200
      matches:
      - headers:
        - name: cookie
          value:
            Regex: .*app-cookie.*xHtGWnPoRe.*
        path:
          Prefix: /
    HTTPRoute team-a/affinity rule 1:
      attachments:
      - hosts:
        - host: affinity.test
          route_host: affinity.test
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: app-primary
            namespace: team-a
            port: 80
        weight: 90
      - filters:
        - ResponseHeaders:
            add:
            - name: set-cookie
              value: app-cookie=xHtGWnPoRe; Max-Age=86400
        target:
          Backend:
            name: app-canary
            namespace: team-a
            port: 80
        weight: 10
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/mirror rule 0:
      attachments:
      - hosts:
        - host: mirror.test
          route_host: mirror.test
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: app-primary
            namespace: team-a
            port: 80
        weight: 100
      - target:
          Backend:
            name: app-canary
            namespace: team-a
            port: 80
        weight: 0
      created_at: 1704067200
      filters:
      - Mirror:
          denominator: 100
          numerator: 100
          target:
            Backend:
              name: app-canary
              namespace: team-a
              port: 80
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/weights rule 0:
      attachments:
      - hosts:
        - host: weights.test
          route_host: weights.test
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: app-primary
            namespace: team-a
            port: 80
        weight: 90
      - target:
          Backend:
            name: app-canary
            namespace: team-a
            port: 80
        weight: 10
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
      timeouts:
        request_ms: 15000
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
      port: 80
      protocol: Http
backends:
  "team-a/app-canary:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
  "team-a/app-primary:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 4
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/ab-test:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/affinity:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/mirror:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/weights:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
