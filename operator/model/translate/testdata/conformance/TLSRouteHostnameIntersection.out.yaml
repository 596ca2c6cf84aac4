statuses:
  Gateway gateway-conformance-infra/gw-tlsroute-empty-hostname-x-4:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener listener-empty-hostname:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  Gateway gateway-conformance-infra/gw-tlsroute-exact-hostname-x-1:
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
  Gateway gateway-conformance-infra/gw-tlsroute-less-specific-wc-hostname-x-3:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener listener-less-specific-wc-hostname:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  Gateway gateway-conformance-infra/gw-tlsroute-more-specific-wc-hostname-x-2:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener listener-more-specific-wc-hostname:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TLSRoute gateway-conformance-infra/tlsroute-exact-hostname-x-2:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gw-tlsroute-more-specific-wc-hostname-x-2
    served: true
  TLSRoute gateway-conformance-infra/tlsroute-exact-hostname-x-3:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gw-tlsroute-less-specific-wc-hostname-x-3
    served: true
  TLSRoute gateway-conformance-infra/tlsroute-exact-hostname-x-4:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gw-tlsroute-empty-hostname-x-4
    served: true
  TLSRoute gateway-conformance-infra/tlsroute-less-specific-wc-hostname-x-2:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gw-tlsroute-more-specific-wc-hostname-x-2
    served: true
  TLSRoute gateway-conformance-infra/tlsroute-less-specific-wc-hostname-x-4:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gw-tlsroute-empty-hostname-x-4
    served: true
  TLSRoute gateway-conformance-infra/tlsroute-more-specific-wc-hostname-x-1:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gw-tlsroute-exact-hostname-x-1
    served: true
  TLSRoute gateway-conformance-infra/tlsroute-more-specific-wc-hostname-x-3:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gw-tlsroute-less-specific-wc-hostname-x-3
    served: true
