statuses:
  Gateway gateway-conformance-infra/gateway-secret-invalid-reference-grant:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: https"
    listener https:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False RefNotPermitted @1: tls.certificateRefs[0]: reference from Gateway in namespace gateway-conformance-infra to Secret gateway-conformance-web-backend/certificate is not permitted; a ReferenceGrant in namespace gateway-conformance-web-backend must allow it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
