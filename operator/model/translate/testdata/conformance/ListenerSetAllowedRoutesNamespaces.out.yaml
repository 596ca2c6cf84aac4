statuses:
  Gateway gateway-conformance-infra/gateway-with-listener-sets-test-allowed-routes:
    attachedListenerSets: 2
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener gateway-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-api-ls-cross-ns/route-in-listenerset-namespace:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway
      gateway-conformance-infra/gateway-with-listener-sets-test-allowed-routes ListenerSet listenerset-test-allowed-routes-cross-ns
    served: true
  HTTPRoute gateway-api-routes-allowed-ns/route-in-selected-namespace:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway
      gateway-conformance-infra/gateway-with-listener-sets-test-allowed-routes ListenerSet listenerset-test-allowed-routes-namespaces
    served: true
  HTTPRoute gateway-api-routes-not-allowed-ns/route-not-in-selected-namespace:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway
      gateway-conformance-infra/gateway-with-listener-sets-test-allowed-routes ListenerSet listenerset-test-allowed-routes-namespaces
    served: true
  HTTPRoute gateway-conformance-infra/route-in-gateway-namespace:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener of ListenerSet gateway-api-ls-cross-ns/listenerset-test-allowed-routes-cross-ns allows HTTPRoutes from namespace gateway-conformance-infra; check its allowedRoutes"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway
      gateway-conformance-infra/gateway-with-listener-sets-test-allowed-routes ListenerSet listenerset-test-allowed-routes-cross-ns
    served: false
  HTTPRoute gateway-conformance-infra/route-in-same-namespace:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway
      gateway-conformance-infra/gateway-with-listener-sets-test-allowed-routes ListenerSet listenerset-test-allowed-routes-namespaces
    served: true
  ListenerSet gateway-api-ls-cross-ns/listenerset-test-allowed-routes-cross-ns:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener listener-set-listener-allowed-routes-cross-ns-same:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-conformance-infra/listenerset-test-allowed-routes-namespaces:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener listener-set-listener-allowed-routes-all:
      attachedRoutes: 3
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener listener-set-listener-allowed-routes-same:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener listener-set-listener-allowed-routes-selector:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
