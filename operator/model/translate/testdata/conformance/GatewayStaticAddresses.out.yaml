statuses:
  Gateway gateway-conformance-infra/gateway-static-addresses:
    conditions:
    - "Accepted=False UnsupportedAddress @1: spec.addresses: type test/fake-invalid-type is not supported; use IPAddress"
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
