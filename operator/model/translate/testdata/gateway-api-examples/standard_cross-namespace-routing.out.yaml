notes:
- "added: Service site-ns/home"
- "added: Service site-ns/login-v1"
- "added: Service site-ns/login-v2"
- "added: Service store-ns/store"
- "added: GatewayClass shared-gateway-class"
- "added: Secret infra-ns/foo-example-com"
gateways:
  infra-ns/shared-gateway:
    HTTPRoute site-ns/home rule 0:
      attachments:
      - hosts:
        - host: foo.example.com
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: home
            namespace: site-ns
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute site-ns/login rule 0:
      attachments:
      - hosts:
        - host: foo.example.com
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: login-v1
            namespace: site-ns
            port: 8080
        weight: 90
      - target:
          Backend:
            name: login-v2
            namespace: site-ns
            port: 8080
        weight: 10
      created_at: 1704067200
      matches:
      - path:
          Prefix: /login
    HTTPRoute store-ns/store rule 0:
      attachments:
      - hosts:
        - host: foo.example.com
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: store
            namespace: store-ns
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /store
    gateway:
      generation: 1
      tenant:
        Namespace: infra-ns
      uid: uid-of-shared-gateway
    listener https:
      certificates:
      - name: foo-example-com
        namespace: infra-ns
      hostname: foo.example.com
      port: 443
      protocol: Https
backends:
  "site-ns/home:8080":
    endpoints: []
    protocol: Http1
  "site-ns/login-v1:8080":
    endpoints: []
    protocol: Http1
  "site-ns/login-v2:8080":
    endpoints: []
    protocol: Http1
  "store-ns/store:8080":
    endpoints: []
    protocol: Http1
certificates:
  infra-ns/foo-example-com:
    certificates: 1
    dnsNames:
    - foo.example.com
statuses:
  Gateway infra-ns/shared-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener https:
      attachedRoutes: 3
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute site-ns/home:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway infra-ns/shared-gateway
    served: true
  HTTPRoute site-ns/login:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway infra-ns/shared-gateway
    served: true
  HTTPRoute store-ns/store:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway infra-ns/shared-gateway
    served: true
