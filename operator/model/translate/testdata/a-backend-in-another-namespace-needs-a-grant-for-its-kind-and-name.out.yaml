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
            namespace: team-b
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
      name: granted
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
          Prefix: /
      name: other-name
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
          Prefix: /
      name: granted-to-another-kind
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
          Prefix: /
      name: granted-to-another-namespace
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
      port: 80
      protocol: Http
backends:
  "team-b/app:80":
    endpoints:
    - 127.0.0.1:9002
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
    - "ResolvedRefs=False RefNotPermitted @1: spec.rules[1].backendRefs[0]: reference from HTTPRoute in namespace team-a to Service team-b/other is not permitted; a ReferenceGrant in namespace team-b must allow it; spec.rules[2].backendRefs[0]: reference from HTTPRoute in namespace team-a to Service team-c/app is not permitted; a ReferenceGrant in namespace team-c must allow it; spec.rules[3].backendRefs[0]: reference from HTTPRoute in namespace team-a to Service team-d/app is not permitted; a ReferenceGrant in namespace team-d must allow it"
    parent: Gateway team-a/web
    served: true
