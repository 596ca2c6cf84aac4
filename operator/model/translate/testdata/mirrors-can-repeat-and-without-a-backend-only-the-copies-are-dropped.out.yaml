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
        - Mirror:
            denominator: 3
            numerator: 1
            target:
              Backend:
                name: copy
                namespace: team-a
                port: 80
        target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
      filters:
      - Mirror:
          denominator: 100
          numerator: 100
          target:
            Backend:
              name: copy
              namespace: team-a
              port: 80
      - Mirror:
          denominator: 100
          numerator: 20
          target:
            Backend:
              name: copy
              namespace: team-a
              port: 81
      matches:
      - path:
          Prefix: /mirrored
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
      - Mirror:
          denominator: 100
          numerator: 100
          target: Invalid
      - Mirror:
          denominator: 100
          numerator: 100
          target: Invalid
      matches:
      - path:
          Prefix: /without-copies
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
  "team-a/copy:80":
    endpoints: []
    protocol: Http1
  "team-a/copy:81":
    endpoints: []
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
    - "Accepted=True Accepted @2: the route is accepted"
    - "ResolvedRefs=False BackendNotFound @2: spec.rules[1].filters[0].requestMirror.backendRef: Service team-a/missing does not exist; requests are served, but not mirrored; spec.rules[1].filters[1].requestMirror.backendRef: reference from HTTPRoute in namespace team-a to Service team-b/secret is not permitted; a ReferenceGrant in namespace team-b must allow it; requests are served, but not mirrored"
    parent: Gateway team-a/web
    served: true
