notes:
- "added: GatewayClass acme-lb"
gateways:
  default/backend-tls:
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-backend-tls
    listener foo-http:
      hostname: foo.example.com
      port: 80
      protocol: Http
statuses:
  Gateway default/backend-tls:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False InvalidClientCertificateRef @1: spec.tls.backend.clientCertificateRef: Secret default/foo-example-cert does not exist"
    listener foo-http:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
