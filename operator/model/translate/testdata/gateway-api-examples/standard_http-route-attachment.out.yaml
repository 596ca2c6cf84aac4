notes:
- "added: Service gateway-api-example-ns2/foo-svc"
- "added: GatewayClass foo-lb"
gateways:
  gateway-api-example-ns1/foo-gateway:
    HTTPRoute gateway-api-example-ns2/my-route rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - prod-web
      backends:
      - target:
          Backend:
            name: foo-svc
            namespace: gateway-api-example-ns2
            port: 8080
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: gateway-api-example-ns1
      uid: uid-of-foo-gateway
    listener prod-web:
      port: 80
      protocol: Http
  gateway-api-example-ns1/prod-gateway:
    gateway:
      generation: 1
      tenant:
        Namespace: gateway-api-example-ns1
      uid: uid-of-prod-gateway
    listener prod-web:
      port: 80
      protocol: Http
backends:
  "gateway-api-example-ns2/foo-svc:8080":
    endpoints: []
    protocol: Http1
statuses:
  Gateway gateway-api-example-ns1/foo-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener prod-web:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
  Gateway gateway-api-example-ns1/prod-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener prod-web:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
  HTTPRoute gateway-api-example-ns2/my-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-api-example-ns1/foo-gateway
    served: true
