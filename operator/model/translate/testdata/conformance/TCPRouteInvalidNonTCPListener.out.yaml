statuses:
  Gateway gateway-conformance-infra/tcp-mixed-protocol-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener only-allow-http-routes:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
  TCPRoute gateway-conformance-infra/tcp-route:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener that the parentRef selects in Gateway gateway-conformance-infra/tcp-mixed-protocol-gateway accepts TCPRoutes; it needs protocol TCP, and its allowedRoutes.kinds must be empty or contain TCPRoute"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service gateway-conformance-infra/tcp-echo-backend does not exist"
    parent: >-
      Gateway gateway-conformance-infra/tcp-mixed-protocol-gateway section
      only-allow-http-routes
    served: false
