statuses:
  BackendTLSPolicy gateway-conformance-infra/multiple-mismatch-sans:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/multiple-sans:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/san-dns:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/san-dns-mismatch:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/san-uri:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/san-uri-mismatch:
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
  HTTPRoute gateway-conformance-infra/backendtlspolicy-san-test:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False NoValidCACertificate @1: spec.rules[0].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/san-dns trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-san-dns-test fail; see its status; spec.rules[1].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/san-dns-mismatch trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-san-dns-mismatch-test fail; see its status; spec.rules[2].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/san-uri trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-san-uri-test fail; see its status; spec.rules[3].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/san-uri-mismatch trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-san-uri-mismatch-test fail; see its status; spec.rules[4].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/multiple-sans trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-multiple-sans-test fail; see its status; and 1 more"
    parent: Gateway gateway-conformance-infra/same-namespace
    served: true
