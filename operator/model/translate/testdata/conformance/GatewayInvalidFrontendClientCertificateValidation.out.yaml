statuses:
  Gateway gateway-conformance-infra/gateway-with-invalid-client-cert-validation:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: https: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-ca-certificate does not exist; https-unresolved: no certificate of a client can be valid: spec.tls.frontend.perPort[port=7443].tls.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/non-exisitng-cm does not exist; https-invalid-kind: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: kind Service of group \"\" is not supported; use a ConfigMap, a Secret or a ClusterTrustBundle; https-grant-missing: no certificate of a client can be valid: spec.tls.frontend.perPort[port=6443].tls.validation.caCertificateRefs[0]: reference from Gateway in namespace gateway-conformance-infra to ConfigMap gateway-conformance-web-backend/web-backend-cm is not permitted; a ReferenceGrant in namespace gateway-conformance-web-backend must allow it"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: https; https-unresolved; https-invalid-kind; https-grant-missing"
    listener https:
      attachedRoutes: 0
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-ca-certificate does not exist"
      - "ResolvedRefs=False InvalidCACertificateRef @1: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/tls-validity-checks-ca-certificate does not exist"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-grant-missing:
      attachedRoutes: 0
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.perPort[port=6443].tls.validation.caCertificateRefs[0]: reference from Gateway in namespace gateway-conformance-infra to ConfigMap gateway-conformance-web-backend/web-backend-cm is not permitted; a ReferenceGrant in namespace gateway-conformance-web-backend must allow it"
      - "ResolvedRefs=False RefNotPermitted @1: spec.tls.frontend.perPort[port=6443].tls.validation.caCertificateRefs[0]: reference from Gateway in namespace gateway-conformance-infra to ConfigMap gateway-conformance-web-backend/web-backend-cm is not permitted; a ReferenceGrant in namespace gateway-conformance-web-backend must allow it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-invalid-kind:
      attachedRoutes: 0
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: kind Service of group \"\" is not supported; use a ConfigMap, a Secret or a ClusterTrustBundle"
      - "ResolvedRefs=False InvalidCACertificateKind @1: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: kind Service of group \"\" is not supported; use a ConfigMap, a Secret or a ClusterTrustBundle"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener https-unresolved:
      attachedRoutes: 0
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.perPort[port=7443].tls.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/non-exisitng-cm does not exist"
      - "ResolvedRefs=False InvalidCACertificateRef @1: spec.tls.frontend.perPort[port=7443].tls.validation.caCertificateRefs[0]: ConfigMap gateway-conformance-infra/non-exisitng-cm does not exist"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/misconfigured-client-certificate-validation-https-test: []
