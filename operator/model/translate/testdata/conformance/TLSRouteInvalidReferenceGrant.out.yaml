statuses:
  Gateway gateway-conformance-infra/gateway-tlsroute-referencegrant:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener https:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TLSRoute gateway-conformance-infra/gateway-conformance-infra-test:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False RefNotPermitted @1: spec.rules[0].backendRefs[0]: reference from TLSRoute in namespace gateway-conformance-infra to Service gateway-conformance-app-backend/tls-backend is not permitted; a ReferenceGrant in namespace gateway-conformance-app-backend must allow it"
    parent: Gateway gateway-conformance-infra/gateway-tlsroute-referencegrant
    served: true
