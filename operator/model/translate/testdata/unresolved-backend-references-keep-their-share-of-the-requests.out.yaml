gateways:
  team-a/web:
    HTTPRoute team-a/app rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target: Invalid
        weight: 1
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 3
      created_at: 1704067200
      matches:
      - path:
          Prefix: /missing
    HTTPRoute team-a/app rule 1:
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
          Prefix: /port
    HTTPRoute team-a/app rule 2:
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
          Prefix: /kind
    HTTPRoute team-a/app rule 3:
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
          Prefix: /not-permitted
    HTTPRoute team-a/app rule 4:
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
          Prefix: /good
    HTTPRoute team-a/not-permitted rule 0:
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
    HTTPRoute team-a/unknown-kind rule 0:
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
      attachedRoutes: 3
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
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service team-a/no-such-service does not exist; spec.rules[1].backendRefs[0]: Service team-a/app has no TCP port 81; its ports are: 80/TCP; spec.rules[2].backendRefs[0]: kind Bucket of group \"example.com\" is not supported; use a Service or an XBackend; spec.rules[3].backendRefs[0]: reference from HTTPRoute in namespace team-a to Service team-b/app is not permitted; a ReferenceGrant in namespace team-b must allow it"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/not-permitted:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False RefNotPermitted @1: spec.rules[0].backendRefs[0]: reference from HTTPRoute in namespace team-a to Service team-b/no-such-service is not permitted; a ReferenceGrant in namespace team-b must allow it"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/unknown-kind:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False InvalidKind @1: spec.rules[0].backendRefs[0]: kind NonExistent of group \"\" is not supported; use a Service or an XBackend"
    parent: Gateway team-a/web
    served: true
