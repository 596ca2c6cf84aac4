statuses:
  Gateway gateway-conformance-infra/same-namespace:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/invalid-cross-namespace-backend-ref:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False RefNotPermitted @1: spec.rules[0].backendRefs[0]: reference from HTTPRoute in namespace gateway-conformance-infra to Service gateway-conformance-web-backend/web-backend is not permitted; a ReferenceGrant in namespace gateway-conformance-web-backend must allow it"
    parent: Gateway gateway-conformance-infra/same-namespace
    served: true
