notes:
- "added: Service gateway-api-example-ns1/my-filter-svc1"
- "added: GatewayClass filter-lb"
- "added: Secret gateway-api-example-ns1/example-com-cert"
gateways:
  gateway-api-example-ns1/my-filter-gateway:
    HTTPRoute gateway-api-example-ns1/http-filter-1 rule 0:
      attachments:
      - hosts:
        - host: my-filter.example.com
          route_host: my-filter.example.com
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Redirect:
          scheme: https
          status: 302
      matches:
      - path:
          Prefix: /
    HTTPRoute gateway-api-example-ns1/http-filter-2 rule 0:
      attachments:
      - hosts:
        - host: my-filter.example.com
          route_host: my-filter.example.com
        listeners:
        - https
      backends:
      - target:
          Backend:
            name: my-filter-svc1
            namespace: gateway-api-example-ns1
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: gateway-api-example-ns1
      uid: uid-of-my-filter-gateway
    listener http:
      port: 80
      protocol: Http
    listener https:
      certificates:
      - name: example-com-cert
        namespace: gateway-api-example-ns1
      port: 443
      protocol: Https
backends:
  "gateway-api-example-ns1/my-filter-svc1:80":
    endpoints: []
    protocol: Http1
certificates:
  gateway-api-example-ns1/example-com-cert:
    certificates: 1
    dnsNames:
    - example.com
statuses:
  Gateway gateway-api-example-ns1/my-filter-gateway:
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
    listener https:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-api-example-ns1/http-filter-1:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-api-example-ns1/my-filter-gateway section http
    served: true
  HTTPRoute gateway-api-example-ns1/http-filter-2:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-api-example-ns1/my-filter-gateway section https
    served: true
