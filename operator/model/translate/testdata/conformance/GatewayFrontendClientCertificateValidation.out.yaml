statuses:
  Gateway gateway-conformance-infra/client-validation-default:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: https: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-ca-certificate does not exist; https-with-hostname: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-per-port-ca-certificate does not exist"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: https; https-with-hostname"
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
  HTTPRoute gateway-conformance-infra/client-certificate-validation-https-test:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener https is not served: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-ca-certificate does not exist"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/client-validation-default
    served: false
  HTTPRoute gateway-conformance-infra/client-certificate-validation-https-test-no-hostname:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener https-with-hostname is not served: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-per-port-ca-certificate does not exist"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/client-validation-default section
      https-with-hostname
    served: false
