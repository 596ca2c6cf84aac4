statuses:
  Gateway gateway-conformance-infra/gateway-with-listener-sets-test-supported-route-kinds:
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
  ListenerSet gateway-conformance-infra/listenerset-test-allowed-routes-supported-kinds:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener listener-set-listener-allowed-routes-tls-only:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidRouteKinds @1: allowedRoutes.kinds: gateway.networking.k8s.io/HTTPRoute cannot attach to this listener; protocol TLS supports TLSRoute"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds: []
