statuses:
  Gateway gateway-conformance-infra/gateway-allows-listenerset-in-same-namespace:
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
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-api-listenerset-not-allowed-ns/listenerset-in-different-namespace:
    conditions:
    - "Accepted=False NotAllowed @1: Gateway gateway-conformance-infra/gateway-allows-listenerset-in-same-namespace does not allow ListenerSets from namespace gateway-api-listenerset-not-allowed-ns; see its spec.allowedListeners"
  ListenerSet gateway-conformance-infra/listenerset-in-same-namespace:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener listenerset-in-same-namespace-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
