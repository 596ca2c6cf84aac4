statuses:
  BackendTLSPolicy gateway-conformance-infra/malformed-ca-certificate-ref:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/malformed-ca-certificate has no field ca.crt"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/malformed-ca-certificate has no field ca.crt"
  BackendTLSPolicy gateway-conformance-infra/nonexistent-ca-certificate-ref:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/nonexistent-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/nonexistent-ca-certificate does not exist"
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
  HTTPRoute gateway-conformance-infra/backendtlspolicy-invalid-ca-certificate-ref:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False NoValidCACertificate @1: spec.rules[0].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/nonexistent-ca-certificate-ref trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-nonexistent-ca-certificate-ref-test fail; see its status; spec.rules[1].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/malformed-ca-certificate-ref trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-malformed-ca-certificate-ref-test fail; see its status"
    parent: Gateway gateway-conformance-infra/same-namespace
    served: true
