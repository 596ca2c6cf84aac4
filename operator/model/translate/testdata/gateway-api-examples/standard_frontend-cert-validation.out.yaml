notes:
- "added: GatewayClass acme-lb"
- "added: Secret default/foo-example-com-cert"
- "added: Secret default/bar-example-com-cert"
gateways:
  default/client-validation-basic:
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-client-validation-basic
trustBundles:
  ConfigMap default/bar-example-com-ca-cert: 0
  ConfigMap default/foo-example-com-ca-cert: 0
statuses:
  Gateway default/client-validation-basic:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: foo-https: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap default/foo-example-com-ca-cert does not exist; bar-https: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap default/bar-example-com-ca-cert does not exist"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: foo-https; bar-https"
    listener bar-https:
      attachedRoutes: 0
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap default/bar-example-com-ca-cert does not exist"
      - "ResolvedRefs=False InvalidCACertificateRef @1: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap default/bar-example-com-ca-cert does not exist"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener foo-https:
      attachedRoutes: 0
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap default/foo-example-com-ca-cert does not exist"
      - "ResolvedRefs=False InvalidCACertificateRef @1: spec.tls.frontend.default.validation.caCertificateRefs[0]: ConfigMap default/foo-example-com-ca-cert does not exist"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
