statuses:
  Gateway gateway-conformance-infra/same-namespace-with-https-listener:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener https:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener https-with-hostname, https-with-wildcard-hostname, https-with-hostname-matching-wildcard; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-with-hostname:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener https, https-with-wildcard-hostname, https-with-hostname-matching-wildcard; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-with-hostname-matching-wildcard:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener https, https-with-hostname, https-with-wildcard-hostname; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-with-wildcard-hostname:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener https, https-with-hostname, https-with-hostname-matching-wildcard; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/https-listener-detect-misdirected-requests-test-1:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/same-namespace-with-https-listener section
      https
    served: true
  HTTPRoute gateway-conformance-infra/https-listener-detect-misdirected-requests-test-2:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/same-namespace-with-https-listener section
      https-with-hostname
    served: true
  HTTPRoute gateway-conformance-infra/https-listener-detect-misdirected-requests-test-3:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/same-namespace-with-https-listener section
      https-with-wildcard-hostname
    served: true
  HTTPRoute gateway-conformance-infra/https-listener-detect-misdirected-requests-test-4:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/same-namespace-with-https-listener section
      https-with-hostname-matching-wildcard
    served: true
