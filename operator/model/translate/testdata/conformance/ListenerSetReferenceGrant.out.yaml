statuses:
  Gateway gateway-conformance-infra/gateway-with-listener-sets-test-reference-grant:
    attachedListenerSets: 1
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener gateway-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "shardway.dev/Degraded=True CertificateNameMismatch @1: clients will refuse the certificate, which is for *; use one for gateway-listener.com"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of a listener of the Gateway or another ListenerSet; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-api-listener-sets-test-reference-grant-ns/listenerset-without-reference-grant:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: listenerset-without-reference-grant-listener: tls.certificateRefs[0]: reference from ListenerSet in namespace gateway-api-listener-sets-test-reference-grant-ns to Secret gateway-conformance-web-backend/certificate is not permitted; a ReferenceGrant in namespace gateway-conformance-web-backend must allow it"
    listener listenerset-without-reference-grant-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False RefNotPermitted @1: tls.certificateRefs[0]: reference from ListenerSet in namespace gateway-api-listener-sets-test-reference-grant-ns to Secret gateway-conformance-web-backend/certificate is not permitted; a ReferenceGrant in namespace gateway-conformance-web-backend must allow it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-conformance-infra/listenerset-with-reference-grant:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener listenerset-with-reference-grant-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "shardway.dev/Degraded=True CertificateNameMismatch @1: clients will refuse the certificate, which is for *; use one for listenerset-with-reference-grant-listener.com"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of a listener of the Gateway or another ListenerSet; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
