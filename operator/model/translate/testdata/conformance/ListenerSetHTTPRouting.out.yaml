statuses:
  Gateway gateway-conformance-infra/gateway-with-listener-sets-http-routing:
    attachedListenerSets: 2
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener gateway-listener-1:
      attachedRoutes: 3
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener gateway-listener-2:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/attaches-to-all-listeners:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-with-listener-sets-http-routing
    served: true
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-with-listener-sets-http-routing
      ListenerSet listener-set-http-routing-1
    served: true
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-with-listener-sets-http-routing
      ListenerSet listener-set-http-routing-2
    served: true
  HTTPRoute gateway-conformance-infra/gateway-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-with-listener-sets-http-routing
    served: true
  HTTPRoute gateway-conformance-infra/gateway-section-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-with-listener-sets-http-routing
      section gateway-listener-1
    served: true
  HTTPRoute gateway-conformance-infra/listener-set-http-routing-1-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-with-listener-sets-http-routing
      ListenerSet listener-set-http-routing-1
    served: true
  HTTPRoute gateway-conformance-infra/listener-set-http-routing-1-section-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-with-listener-sets-http-routing
      ListenerSet listener-set-http-routing-1 section listener-set-http-routing-1-listener-1
    served: true
  HTTPRoute gateway-conformance-infra/listener-set-http-routing-2-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/gateway-with-listener-sets-http-routing
      ListenerSet listener-set-http-routing-2
    served: true
  ListenerSet gateway-conformance-infra/listener-set-http-routing-1:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener listener-set-http-routing-1-listener-1:
      attachedRoutes: 3
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener listener-set-http-routing-1-listener-2:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-conformance-infra/listener-set-http-routing-2:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener listener-set-http-routing-2-listener-1:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener listener-set-http-routing-2-listener-2:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
