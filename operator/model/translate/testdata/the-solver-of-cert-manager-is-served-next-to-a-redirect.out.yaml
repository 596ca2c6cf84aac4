gateways:
  team-a/web:
    HTTPRoute team-a/cm-acme-http-solver-9fbtd rule 0:
      attachments:
      - hosts:
        - host: shop.test
          route_host: shop.test
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: cm-acme-http-solver-x7k2p
            namespace: team-a
            port: 8089
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Exact: /.well-known/acme-challenge/evaGxfADs6pSRb2LAv9IZf17Dt3juxGJ-PCt92wr-oA
    HTTPRoute team-a/to-https rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      created_at: 1704067200
      filters:
      - Redirect:
          scheme: https
          status: 301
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
  "team-a/cm-acme-http-solver-x7k2p:8089":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/cm-acme-http-solver-9fbtd:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/to-https:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section http
    served: true
