gateways:
  team-a/web:
    HTTPRoute team-a/hello.team-a.example.com rule 0:
      attachments:
      - hosts:
        - host: hello.team-a.example.com
          route_host: hello.team-a.example.com
        listeners:
        - http
      backends:
      - filters:
        - RequestHeaders:
            set:
            - name: knative-serving-namespace
              value: team-a
            - name: knative-serving-revision
              value: hello-00001
        target:
          Backend:
            name: hello-00001
            namespace: team-a
            port: 80
        weight: 100
      created_at: 1704067200
      filters:
      - RequestHeaders:
          set:
          - name: k-network-hash
            value: 3ed2b3
      matches:
      - headers:
        - name: k-network-hash
          value:
            Exact: override
        path:
          Prefix: /
      timeouts:
        request_ms: 0
    HTTPRoute team-a/hello.team-a.example.com rule 1:
      attachments:
      - hosts:
        - host: hello.team-a.example.com
          route_host: hello.team-a.example.com
        listeners:
        - http
      backends:
      - filters:
        - {}
        target:
          Backend:
            name: hello-00001
            namespace: team-a
            port: 80
        weight: 100
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
      timeouts:
        request_ms: 0
    HTTPRoute team-a/hello.team-a.example.com rule 2:
      attachments:
      - hosts:
        - host: hello.team-a.example.com
          route_host: hello.team-a.example.com
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: hello-00002
            namespace: team-a
            port: 80
        weight: 100
      created_at: 1704067200
      filters:
      - RequestHeaders:
          set:
          - name: k-network-hash
            value: 3ed2b3
      matches:
      - headers:
        - name: k-network-hash
          value:
            Exact: override
        path:
          Prefix: /.well-known/knative/revision/team-a/hello-00002
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
      port: 80
      protocol: Http
backends:
  "team-a/hello-00001:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
  "team-a/hello-00002:80":
    endpoints:
    - 127.0.0.1:9001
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
  HTTPRoute team-a/hello.team-a.example.com:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
