notes:
- "added: Service default/bar-svc"
- "added: Service default/foo-svc"
- "added: GatewayClass example-gateway-class"
- "added: Secret default/tls-terminate-certificate"
gateways:
  default/example-gateway:
    TLSRoute default/bar-route rule 0:
      attachments:
      - hosts:
        - host: bar.example.com
          route_host: bar.example.com
        listeners:
        - tls-terminate
      backends:
      - target:
          Backend:
            name: bar-svc
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
    TLSRoute default/foo-route rule 0:
      attachments:
      - hosts:
        - host: foo.example.com
          route_host: foo.example.com
        listeners:
        - tls
      backends:
      - target:
          Backend:
            name: foo-svc
            namespace: default
            port: 443
        weight: 1
      created_at: 1704067200
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-example-gateway
    listener tls:
      port: 443
      protocol:
        Tls: Passthrough
    listener tls-terminate:
      certificates:
      - name: tls-terminate-certificate
        namespace: default
      port: 8443
      protocol:
        Tls: Terminate
backends:
  "default/bar-svc:8080":
    endpoints: []
    protocol: Http1
  "default/foo-svc:443":
    endpoints: []
    protocol: Http1
certificates:
  default/tls-terminate-certificate:
    certificates: 1
    dnsNames:
    - example.com
statuses:
  Gateway default/example-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tls:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
    listener tls-terminate:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TLSRoute default/bar-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway section tls-terminate
    served: true
  TLSRoute default/foo-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/example-gateway section tls
    served: true
