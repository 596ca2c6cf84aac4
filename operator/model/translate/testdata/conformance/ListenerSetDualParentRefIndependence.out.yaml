statuses:
  Gateway gateway-conformance-infra/gateway-dual-parentref:
    attachedListenerSets: 1
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener gw-dual-parentref-listener:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/route-dual-parentref-both:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-dual-parentref
    served: true
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-dual-parentref ListenerSet
      ls-dual-parentref
    served: true
  HTTPRoute gateway-conformance-infra/route-dual-parentref-one:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway gateway-conformance-infra/gateway-dual-parentref has no listener with name ls-dual-parentref-listener; its listeners are: gw-dual-parentref-listener (gw-dual.com:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-dual-parentref section
      ls-dual-parentref-listener
    served: false
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-dual-parentref ListenerSet
      ls-dual-parentref section ls-dual-parentref-listener
    served: true
  ListenerSet gateway-conformance-infra/ls-dual-parentref:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener ls-dual-parentref-listener:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
