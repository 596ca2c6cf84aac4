statuses:
  Gateway gateway-conformance-infra/gateway-tlsroute-terminate-supported:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tls-terminate:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "shardway.dev/Degraded=True CertificateNameMismatch @1: clients will refuse the certificate, which is for tls.example.com; use one for terminate.example.com"
      servable: true
      supportedKinds:
      - TLSRoute
