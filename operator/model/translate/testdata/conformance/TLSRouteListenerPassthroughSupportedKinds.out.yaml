statuses:
  Gateway gateway-conformance-infra/gateway-tlsroute-passthrough-supported-kind:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: tls-passthrough"
    listener tls-passthrough:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidRouteKinds @1: allowedRoutes.kinds: gateway.networking.k8s.io/TCPRoute cannot attach to this listener; protocol TLS supports TLSRoute"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
