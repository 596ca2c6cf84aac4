statuses:
  Gateway gateway-conformance-infra/gateway-default-does-not-allow-listenerset:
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
  ListenerSet gateway-conformance-infra/listenerset-default-not-allowed:
    conditions:
    - "Accepted=False NotAllowed @1: Gateway gateway-conformance-infra/gateway-default-does-not-allow-listenerset does not allow ListenerSets from namespace gateway-conformance-infra; see its spec.allowedListeners"
