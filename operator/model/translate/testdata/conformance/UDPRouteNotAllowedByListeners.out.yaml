statuses:
  Gateway gateway-conformance-infra/udproute-tls-only-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tls:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  UDPRoute gateway-conformance-infra/udproute-not-allowed-by-listeners:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener that the parentRef selects in Gateway gateway-conformance-infra/udproute-tls-only-gateway accepts UDPRoutes; it needs protocol UDP, and its allowedRoutes.kinds must be empty or contain UDPRoute"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/udproute-tls-only-gateway section tls
    served: false
