statuses:
  Gateway gateway-conformance-infra/gateway-only-unsupported-protocols:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: invalid: protocol INVALID is not supported; use HTTP, HTTPS, TLS, TCP or UDP"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener invalid:
      attachedRoutes: 0
      conditions:
      - "Accepted=False UnsupportedProtocol @1: protocol INVALID is not supported; use HTTP, HTTPS, TLS, TCP or UDP"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds: []
  Gateway gateway-conformance-infra/gateway-supported-and-unsupported-protocols:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: http; not accepted: invalid: protocol INVALID is not supported; use HTTP, HTTPS, TLS, TCP or UDP"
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
    listener invalid:
      attachedRoutes: 0
      conditions:
      - "Accepted=False UnsupportedProtocol @1: protocol INVALID is not supported; use HTTP, HTTPS, TLS, TCP or UDP"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds: []
