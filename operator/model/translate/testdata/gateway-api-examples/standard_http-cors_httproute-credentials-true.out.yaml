notes:
- "added: Gateway default/same-namespace"
- "added: Service default/infra-backend-v1"
- "added: GatewayClass added"
gateways:
  default/same-namespace:
    HTTPRoute default/cors-allow-credentials rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: infra-backend-v1
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
      filters:
      - Cors:
          allow_credentials: true
          allow_origins:
          - https://app.example
          max_age_secs: 5
      matches:
      - path:
          Prefix: /cors-behavior-creds-true
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-default-same-namespace
    listener http:
      port: 80
      protocol: Http
backends:
  "default/infra-backend-v1:8080":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/same-namespace:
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
  HTTPRoute default/cors-allow-credentials:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/same-namespace
    served: true
