statuses:
  HTTPRoute gateway-conformance-web-backend/invalid-cross-namespace-parent-ref:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener of Gateway gateway-conformance-infra/same-namespace allows HTTPRoutes from namespace gateway-conformance-web-backend; check its allowedRoutes"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/same-namespace
    served: false
