statuses:
  Gateway gateway-conformance-infra/invalid-default-client-validation-config:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: http; not accepted: https: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/does-not-exist does not exist"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: https"
    listener http:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https:
      attachedRoutes: 1
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/does-not-exist does not exist"
      - "ResolvedRefs=False InvalidCACertificateRef @1: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/does-not-exist does not exist"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/invalid-default-client-validation-config:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener https is not served: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/does-not-exist does not exist"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/invalid-default-client-validation-config
    served: true
