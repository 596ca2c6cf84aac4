statuses:
  Gateway gateway-conformance-infra/udp-gateway-invalid-backend:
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
  UDPRoute gateway-conformance-infra/udp-route-invalid-backend-ref-nonexistent:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service gateway-conformance-infra/nonexistent-service does not exist"
    parent: Gateway gateway-conformance-infra/udp-gateway-invalid-backend section udp
    served: true
