statuses:
  Gateway gateway-conformance-infra/gateway-tlsroute-invalid-backend-ref-unknown-kind:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tls:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TLSRoute gateway-conformance-infra/invalid-backend-ref-unknown-kind:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False InvalidKind @1: spec.rules[0].backendRefs[0]: kind NonExistent of group \"unknownkind.example.com\" is not supported; use a Service or an XBackend"
    parent: >-
      Gateway
      gateway-conformance-infra/gateway-tlsroute-invalid-backend-ref-unknown-kind
    served: true
