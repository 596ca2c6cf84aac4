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
            name: sliced
            namespace: team-a
            port: 80
        weight: 1
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      - target:
          Backend:
            name: elsewhere
            namespace: team-a
            port: 8080
        weight: 1
      - target:
          Backend:
            name: empty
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
  "team-a/app:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
  "team-a/elsewhere:8080":
    endpoints:
    - elsewhere.example.net:8080 (DNS)
    protocol: Http1
  "team-a/empty:80":
    endpoints: []
    protocol: Http1
  "team-a/sliced:80":
    endpoints:
    - 10.0.0.1:8080 in zone-a
    - 10.0.0.2:8080 in zone-b
    - 10.0.0.3:8080
    - 10.0.0.4:8080 not ready
    - "[fd00::1]:8081"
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
