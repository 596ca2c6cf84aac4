statuses:
  Gateway gateway-conformance-infra/gw-tlsroute-exact-hostname-x:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener listener-exact-hostname:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  Gateway gateway-conformance-infra/gw-tlsroute-wc-hostname-x:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener listener-wc-hostname:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TLSRoute gateway-conformance-infra/tlsroute-less-specific-wc-hostname-x-older:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gw-tlsroute-wc-hostname-x
    served: true
  TLSRoute gateway-conformance-infra/tlsroute-wc-hostname-x-older:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gw-tlsroute-exact-hostname-x
    served: true
