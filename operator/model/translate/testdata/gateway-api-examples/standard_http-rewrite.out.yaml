notes:
- "added: Gateway gateway-api-example-ns1/my-filter-gateway"
- "added: GatewayClass added"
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
      - Rewrite:
          path:
            Full: /foo
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: gateway-api-example-ns1
      uid: uid-gateway-api-example-ns1-my-filter-gateway
    listener http:
      port: 80
      protocol: Http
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
  HTTPRoute gateway-api-example-ns1/http-filter-1:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-api-example-ns1/my-filter-gateway section http
    served: true
