statuses:
  Gateway gateway-conformance-infra/gateway-section-name:
    attachedListenerSets: 1
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener gw-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/route-via-gateway:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway gateway-conformance-infra/gateway-section-name has no listener with name ls-only-listener; its listeners are: gw-listener (gw-section.com:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-section-name section ls-only-listener
    served: false
  HTTPRoute gateway-conformance-infra/route-via-listenerset:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-section-name ListenerSet
      listenerset-section-name section ls-only-listener
    served: true
  ListenerSet gateway-conformance-infra/listenerset-section-name:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener ls-only-listener:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
