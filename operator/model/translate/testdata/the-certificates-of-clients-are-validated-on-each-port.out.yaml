gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener default:
      certificates:
      - name: cert
        namespace: team-a
      client_validation:
        required: true
        trust:
        - kind: ConfigMap
          name: ca
          namespace: team-a
      port: 443
      protocol: Https
    listener fallback:
      certificates:
      - name: cert
        namespace: team-a
      client_validation:
        required: false
        trust:
        - kind: ConfigMap
          name: ca
          namespace: team-a
      port: 444
      protocol: Https
    listener http:
      port: 80
      protocol: Http
    listener open:
      certificates:
      - name: cert
        namespace: team-a
      port: 445
      protocol: Https
certificates:
  team-a/cert:
    certificates: 1
    dnsNames:
    - "*.test"
    notAfter: 4102358400
trustBundles:
  ConfigMap team-a/ca: 1
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: http, default, fallback, open; not accepted: not-permitted: no certificate of a client can be valid: spec.tls.frontend.perPort[port=446].tls.validation.caCertificateRefs[0]: reference from Gateway in namespace team-a to ConfigMap team-b/ca is not permitted; a ReferenceGrant in namespace team-b must allow it; of-another-kind: no certificate of a client can be valid: spec.tls.frontend.perPort[port=447].tls.validation.caCertificateRefs[0]: kind Service of group \"\" is not supported; use a ConfigMap, a Secret or a ClusterTrustBundle"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: not-permitted; of-another-kind"
    - "InsecureFrontendValidationMode=True ConfigurationChanged @1: spec.tls.frontend: mode AllowInsecureFallback accepts clients without a valid certificate"
    listener default:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener fallback:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener http:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener not-permitted:
      attachedRoutes: 0
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.perPort[port=446].tls.validation.caCertificateRefs[0]: reference from Gateway in namespace team-a to ConfigMap team-b/ca is not permitted; a ReferenceGrant in namespace team-b must allow it"
      - "ResolvedRefs=False RefNotPermitted @1: spec.tls.frontend.perPort[port=446].tls.validation.caCertificateRefs[0]: reference from Gateway in namespace team-a to ConfigMap team-b/ca is not permitted; a ReferenceGrant in namespace team-b must allow it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener of-another-kind:
      attachedRoutes: 0
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.perPort[port=447].tls.validation.caCertificateRefs[0]: kind Service of group \"\" is not supported; use a ConfigMap, a Secret or a ClusterTrustBundle"
      - "ResolvedRefs=False InvalidCACertificateKind @1: spec.tls.frontend.perPort[port=447].tls.validation.caCertificateRefs[0]: kind Service of group \"\" is not supported; use a ConfigMap, a Secret or a ClusterTrustBundle"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener open:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
