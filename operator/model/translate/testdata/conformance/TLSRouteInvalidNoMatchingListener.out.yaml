statuses:
  Gateway gateway-conformance-infra/gateway-tlsroute-http-only:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  Gateway gateway-conformance-infra/gateway-tlsroute-https-only:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener https:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  Gateway gateway-conformance-infra/gateway-tlsroute-tls-passthrough-only:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tls-passthrough:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TLSRoute gateway-conformance-infra/tlsroute-no-matching-section-name:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway gateway-conformance-infra/gateway-tlsroute-tls-passthrough-only has no listener with name nonexistent-listener; its listeners are: tls-passthrough (:443)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-tlsroute-tls-passthrough-only section
      nonexistent-listener
    served: false
  TLSRoute gateway-conformance-infra/tlsroute-not-allowed-protocol-http:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener that the parentRef selects in Gateway gateway-conformance-infra/gateway-tlsroute-http-only accepts TLSRoutes; it needs protocol TLS, and its allowedRoutes.kinds must be empty or contain TLSRoute"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-tlsroute-http-only
    served: false
  TLSRoute gateway-conformance-infra/tlsroute-not-allowed-protocol-https:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener that the parentRef selects in Gateway gateway-conformance-infra/gateway-tlsroute-https-only accepts TLSRoutes; it needs protocol TLS, and its allowedRoutes.kinds must be empty or contain TLSRoute"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-tlsroute-https-only
    served: false
