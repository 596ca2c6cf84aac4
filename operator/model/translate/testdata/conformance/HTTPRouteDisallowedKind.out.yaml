statuses:
  Gateway gateway-conformance-infra/tlsroutes-only:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tls:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  HTTPRoute gateway-conformance-infra/disallowed-kind:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener that the parentRef selects in Gateway gateway-conformance-infra/tlsroutes-only accepts HTTPRoutes; it needs protocol HTTP or HTTPS, and its allowedRoutes.kinds must be empty or contain HTTPRoute"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/tlsroutes-only
    served: false
