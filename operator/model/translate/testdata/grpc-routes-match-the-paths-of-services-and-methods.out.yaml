gateways:
  team-a/web:
    GRPCRoute team-a/invalid rule 1:
      attachments:
      - hosts:
        - host: "*.example.com"
        listeners:
        - http
      backends:
      - target: Invalid
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    GRPCRoute team-a/invalid rule 2:
      attachments:
      - hosts:
        - host: "*.example.com"
        listeners:
        - http
      backends:
      - target: Invalid
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    GRPCRoute team-a/users rule 0:
      attachments:
      - hosts:
        - host: grpc.example.com
          route_host: grpc.example.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: users
            namespace: team-a
            port: 80
        weight: 9
      - target:
          Backend:
            name: users
            namespace: team-a
            port: 81
        weight: 1
      created_at: 1704067200
      filters:
      - RequestHeaders:
          set:
          - name: x-route
            value: login
      matches:
      - headers:
        - name: version
          value:
            Exact: "2"
        path:
          Exact: /com.example.User/Login
      - path:
          Prefix: /com.example.Admin
      name: login
    GRPCRoute team-a/users rule 1:
      attachments:
      - hosts:
        - host: grpc.example.com
          route_host: grpc.example.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: users
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    GRPCRoute team-a/users rule 2:
      attachments:
      - hosts:
        - host: grpc.example.com
          route_host: grpc.example.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: users
            namespace: team-a
            port: 82
        weight: 1
      created_at: 1704067200
      grpc:
      - match_index: 0
        method:
          Exact: Login
      matches:
      - path:
          Prefix: /
    GRPCRoute team-a/users rule 3:
      attachments:
      - hosts:
        - host: grpc.example.com
          route_host: grpc.example.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: users
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
      grpc:
      - match_index: 0
        method:
          Regex: Get.*
        service:
          Regex: com\.example\..*
      - match_index: 1
        service:
          Regex: com\.example\..*
      matches:
      - path:
          Prefix: /
      - path:
          Prefix: /
    HTTPRoute team-a/app rule 0:
      attachments:
      - hosts:
        - host: "*.example.com"
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: users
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
      hostname: "*.example.com"
      port: 80
      protocol: Http
backends:
  "team-a/users:80":
    endpoints:
    - 127.0.0.1:9003
    protocol: Http1
  "team-a/users:81":
    endpoints:
    - 127.0.0.1:9003
    protocol: H2c
  "team-a/users:82":
    endpoints:
    - 127.0.0.1:9003
    protocol: Http1
statuses:
  GRPCRoute team-a/invalid:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False UnsupportedProtocol @1: spec.rules[1].backendRefs[0]: Service team-a/users port 83: its appProtocol requires TLS; create a BackendTLSPolicy for the Service; spec.rules[2].backendRefs[0]: reference from GRPCRoute in namespace team-a to Service team-b/app is not permitted; a ReferenceGrant in namespace team-b must allow it"
    - "PartiallyInvalid=True UnsupportedValue @1: Dropped Rule 0: spec.rules[0].matches[0].method.service: \"com.example.(\": unclosed group; correct the regular expression"
    parent: Gateway team-a/web
    served: true
  GRPCRoute team-a/users:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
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
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
