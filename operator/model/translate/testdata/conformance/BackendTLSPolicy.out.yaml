statuses:
  BackendTLSPolicy gateway-conformance-infra/cert-mismatch:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/mismatch-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/mismatch-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/host-mismatch:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/normative-test:
    Gateway gateway-conformance-infra/same-namespace:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    Gateway gateway-conformance-infra/same-namespace-with-https-listener:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-checks-ca-certificate does not exist"
  BackendTLSPolicy gateway-conformance-infra/reconcile-test:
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
  Gateway gateway-conformance-infra/same-namespace-with-https-listener:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener https:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener https-with-hostname, https-with-wildcard-hostname, https-with-hostname-matching-wildcard; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-with-hostname:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener https, https-with-wildcard-hostname, https-with-hostname-matching-wildcard; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-with-hostname-matching-wildcard:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener https, https-with-hostname, https-with-wildcard-hostname; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-with-wildcard-hostname:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener https, https-with-hostname, https-with-hostname-matching-wildcard; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/backendtlspolicy:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False NoValidCACertificate @1: spec.rules[0].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/normative-test trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-test fail; see its status; spec.rules[1].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/host-mismatch trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-host-mismatch-test fail; see its status; spec.rules[2].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/cert-mismatch trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-cert-mismatch-test fail; see its status; spec.rules[3].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/reconcile-test trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-reconcile-test fail; see its status"
    parent: Gateway gateway-conformance-infra/same-namespace
    served: true
  HTTPRoute gateway-conformance-infra/backendtlspolicy-reencrypt:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False NoValidCACertificate @1: spec.rules[0].backendRefs[0]: BackendTLSPolicy gateway-conformance-infra/normative-test trusts no certificate authority, so connections to Service gateway-conformance-infra/backendtlspolicy-test fail; see its status"
    parent: Gateway gateway-conformance-infra/same-namespace-with-https-listener
    served: true
