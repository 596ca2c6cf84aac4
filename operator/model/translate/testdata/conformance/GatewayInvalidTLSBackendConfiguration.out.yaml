statuses:
  Gateway gateway-conformance-infra/gateway-client-certificate-malformed-secret:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False InvalidClientCertificateRef @1: spec.tls.backend.clientCertificateRef: Secret gateway-conformance-infra/malformed-client-certificate has type \"Opaque\"; the type must be kubernetes.io/tls"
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
  Gateway gateway-conformance-infra/gateway-client-certificate-missing-reference-grant:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False RefNotPermitted @1: spec.tls.backend.clientCertificateRef: reference from Gateway in namespace gateway-conformance-infra to Secret gateway-conformance-web-backend/certificate is not permitted; a ReferenceGrant in namespace gateway-conformance-web-backend must allow it"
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
  Gateway gateway-conformance-infra/gateway-client-certificate-nonexistent-secret:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False InvalidClientCertificateRef @1: spec.tls.backend.clientCertificateRef: Secret gateway-conformance-infra/nonexistent-certificate does not exist"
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
  Gateway gateway-conformance-infra/gateway-client-certificate-unsupported-group:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False InvalidClientCertificateRef @1: spec.tls.backend.clientCertificateRef: Secret is not in group \"wrong.group.company.io\"; set group: \"\""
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
  Gateway gateway-conformance-infra/gateway-client-certificate-unsupported-kind:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False InvalidClientCertificateRef @1: spec.tls.backend.clientCertificateRef: kind WrongKind of group \"\" is not supported; use a Secret"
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
