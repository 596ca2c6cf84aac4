statuses:
  Gateway gateway-conformance-infra/udp-gateway-invalid-cross-namespace-backend-ref:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener udp:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - UDPRoute
  UDPRoute gateway-conformance-infra/udp-route-invalid-cross-namespace-backend-ref:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False RefNotPermitted @1: spec.rules[0].backendRefs[0]: reference from UDPRoute in namespace gateway-conformance-infra to Service gateway-conformance-app-backend/udp-echo-no-reference-grant is not permitted; a ReferenceGrant in namespace gateway-conformance-app-backend must allow it"
    parent: >-
      Gateway
      gateway-conformance-infra/udp-gateway-invalid-cross-namespace-backend-ref section udp
    served: true
