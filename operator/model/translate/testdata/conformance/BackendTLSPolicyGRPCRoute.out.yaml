statuses:
  BackendTLSPolicy gateway-conformance-infra/grpc-cert-mismatch:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/mismatch-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/mismatch-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/grpc-host-mismatch:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/grpc-normative-test:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  GRPCRoute gateway-conformance-infra/backendtlspolicy-grpcroute:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False NoValidCACertificate @1: spec.rules[0].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/grpc-normative-test trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-grpc-test fail; see its status; spec.rules[1].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/grpc-host-mismatch trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-grpc-host-mismatch-test fail; see its status"
    parent: Gateway gateway-conformance-infra/same-namespace
    served: true
  GRPCRoute gateway-conformance-infra/backendtlspolicy-grpcroute-cert-mismatch:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False NoValidCACertificate @1: spec.rules[0].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/grpc-cert-mismatch trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-grpc-cert-mismatch-test fail; see its status"
    parent: Gateway gateway-conformance-infra/same-namespace
    served: true
  Gateway gateway-conformance-infra/same-namespace:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
