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
            name: dual
            namespace: team-a
            port: 80
        weight: 1
      - target:
          Backend:
            name: half
            namespace: team-a
            port: 80
        weight: 1
      - target:
          Backend:
            name: published
            namespace: team-a
            port: 80
        weight: 1
      - target:
          Backend:
            name: hinted
            namespace: team-a
            port: 80
        weight: 1
      - target:
          Backend:
            name: close
            namespace: team-a
            port: 80
        weight: 1
      - target:
          Backend:
            name: same-node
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
  "team-a/close:80":
    endpoints:
    - 10.0.0.1:8080 in a for a
    - 10.0.0.2:8080
    protocol: Http1
  "team-a/dual:80":
    endpoints:
    - "[fd00::1]:8080"
    - "[fd00::2]:8080 not ready terminating"
    protocol: Http1
  "team-a/half:80":
    endpoints:
    - 10.0.0.1:8080
    protocol: Http1
  "team-a/hinted:80":
    endpoints:
    - 10.0.0.1:8080 in a for a b
    - 10.0.0.2:8080 in a
    protocol: Http1
  "team-a/published:80":
    endpoints:
    - 10.0.0.1:8080 terminating
    protocol: Http1
  "team-a/same-node:80":
    endpoints:
    - 10.0.0.1:8080 in a for a for node n1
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
