gateways:
  team-a/web:
    HTTPRoute team-a/shop rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Tls:
          - name: app
            namespace: team-a
            port: 443
          - client_certificate:
              name: own
              namespace: team-a
            names:
            - Uri: spiffe://example.com/app
            - Dns: app.example.com
            server_name: port.example.com
            trust:
              Bundles:
              - kind: ConfigMap
                name: ca
                namespace: team-a
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /port
    HTTPRoute team-a/shop rule 1:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Tls:
          - name: app
            namespace: team-a
            port: 444
          - client_certificate:
              name: own
              namespace: team-a
            server_name: service.example.com
            trust: System
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /service
    HTTPRoute team-a/shop rule 2:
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
          Prefix: /missing
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
      port: 80
      protocol: Http
backends:
  "team-a/app:443":
    endpoints: []
    protocol: Http1
  "team-a/app:444":
    endpoints: []
    protocol: Http1
certificates:
  team-a/own:
    certificates: 1
    dnsNames:
    - gateway.test
    notAfter: 4102358400
trustBundles:
  ConfigMap team-a/ca: 1
statuses:
  BackendTLSPolicy team-a/of-the-port:
    Gateway team-a/web:
    - "Accepted=True Accepted @1: the policy is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
  BackendTLSPolicy team-a/of-the-service:
    Gateway team-a/web:
    - "Accepted=True Accepted @1: the policy is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
  BackendTLSPolicy team-a/too-late:
    Gateway team-a/web:
    - "Accepted=False Conflicted @1: BackendTLSPolicy team-a/of-the-service has precedence for the same target, Service team-a/app"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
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
  HTTPRoute team-a/shop:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False UnsupportedProtocol @1: spec.rules[2].backendRefs[0]: Service team-a/without-policy port 443: its appProtocol requires TLS; create a BackendTLSPolicy for the Service"
    parent: Gateway team-a/web
    served: true
