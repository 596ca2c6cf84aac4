statuses:
  Gateway gateway-conformance-infra/gateway-invalid-parameters-ref:
    conditions:
    - "Accepted=False InvalidParameters @1: spec.infrastructure.parametersRef: kind InvalidParameters of group \"invalid.io\" is not supported; refer to a ConfigMap or remove it"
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
      - GRPCRoute
