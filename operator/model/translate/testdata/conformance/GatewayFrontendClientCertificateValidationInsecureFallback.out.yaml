statuses:
  Gateway gateway-conformance-infra/client-validation-insecure-fallback:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: https: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-ca-certificate does not exist; https-with-hostname: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-per-port-ca-certificate does not exist"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: https; https-with-hostname"
    - "InsecureFrontendValidationMode=True ConfigurationChanged @1: spec.tls.frontend: mode AllowInsecureFallback accepts clients without a valid certificate"
    listener https:
      attachedRoutes: 1
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-ca-certificate does not exist"
      - "ResolvedRefs=False InvalidCACertificateRef @1: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-ca-certificate does not exist"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-with-hostname:
      attachedRoutes: 1
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-per-port-ca-certificate does not exist"
      - "ResolvedRefs=False InvalidCACertificateRef @1: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-per-port-ca-certificate does not exist"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/client-cert-validation-insecure-fallback-test:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener https is not served: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-ca-certificate does not exist"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/client-validation-insecure-fallback
    served: false
  HTTPRoute gateway-conformance-infra/client-cert-validation-insecure-fallback-test-no-hostname:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener https-with-hostname is not served: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-per-port-ca-certificate does not exist"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/client-validation-insecure-fallback section
      https-with-hostname
    served: false
