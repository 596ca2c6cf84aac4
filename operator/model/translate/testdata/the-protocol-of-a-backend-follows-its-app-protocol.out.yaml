gateways:
  team-a/web:
    HTTPRoute team-a/not-served rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target: Invalid
        weight: 1
      - target: Invalid
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/served rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: many
            namespace: team-a
            port: 80
        weight: 1
      - target:
          Backend:
            name: many
            namespace: team-a
            port: 81
        weight: 1
      - target:
          Backend:
            name: many
            namespace: team-a
            port: 82
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/udp rule 0:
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
  "team-a/many:80":
    endpoints:
    - 127.0.0.1:9003
    protocol: Http1
  "team-a/many:81":
    endpoints:
    - 127.0.0.1:9003
    protocol: H2c
  "team-a/many:82":
    endpoints:
    - 127.0.0.1:9003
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
  HTTPRoute team-a/not-served:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False UnsupportedProtocol @1: spec.rules[0].backendRefs[0]: Service team-a/many port 83: its appProtocol requires TLS; create a BackendTLSPolicy for the Service; spec.rules[0].backendRefs[1]: Service team-a/many port 84: its appProtocol requires TLS; create a BackendTLSPolicy for the Service"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/served:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/udp:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service team-a/many has no TCP port 53; its ports are: 80/TCP, 81/TCP, 82/TCP, 83/TCP, 84/TCP, 53/UDP"
    parent: Gateway team-a/web
    served: true
