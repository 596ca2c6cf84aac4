statuses:
  Gateway gateway-conformance-infra/gateway-with-one-not-matching-port-and-section-name-route:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
  HTTPRoute gateway-conformance-infra/httproute-listener-section-name-not-matching-port:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway gateway-conformance-infra/gateway-with-one-not-matching-port-and-section-name-route has no listener with name http on port 81; its listeners are: http (:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway
      gateway-conformance-infra/gateway-with-one-not-matching-port-and-section-name-route section http port 81
    served: false
