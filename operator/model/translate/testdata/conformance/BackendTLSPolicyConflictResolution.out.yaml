statuses:
  BackendTLSPolicy gateway-conformance-infra/conflicted-with-section-name-1:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/conflicted-with-section-name-2:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False Conflicted @1: BackendTLSPolicy gateway-conformance-infra/conflicted-with-section-name-1 has precedence for the same target, Service gateway-conformance-infra/backendtlspolicy-conflicted-with-section-name-test"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/conflicted-without-section-name-1:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/conflicted-without-section-name-2:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False Conflicted @1: BackendTLSPolicy gateway-conformance-infra/conflicted-without-section-name-1 has precedence for the same target, Service gateway-conformance-infra/backendtlspolicy-conflicted-without-section-name-test"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/not-conflicted-with-section-name:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/not-conflicted-without-section-name:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  Gateway gateway-conformance-infra/same-namespace:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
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
  HTTPRoute gateway-conformance-infra/backendtlspolicy-conflict-resolution:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False NoValidCACertificate @1: spec.rules[0].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/conflicted-without-section-name-1 trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-conflicted-without-section-name-test fail; see its status; spec.rules[1].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/conflicted-with-section-name-1 trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-conflicted-with-section-name-test fail; see its status; spec.rules[2].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/not-conflicted-with-section-name trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-not-conflicted-test fail; see its status; spec.rules[3].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/not-conflicted-without-section-name trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-not-conflicted-test fail; see its status"
    parent: Gateway gateway-conformance-infra/same-namespace
    served: true
