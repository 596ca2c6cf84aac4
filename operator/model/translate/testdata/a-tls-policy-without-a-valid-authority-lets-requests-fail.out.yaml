gateways:
  team-a/web:
    HTTPRoute team-a/shop rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Tls:
          - name: app
            namespace: team-a
            port: 1
          - server_name: a.test
            trust:
              Bundles:
              - kind: ConfigMap
                name: nothing
                namespace: team-a
        weight: 1
      - target:
          Tls:
          - name: app
            namespace: team-a
            port: 2
          - server_name: b.test
        weight: 1
      - target:
          Tls:
          - name: app
            namespace: team-a
            port: 3
          - server_name: c.test
            trust:
              Bundles:
              - kind: ConfigMap
                name: empty
                namespace: team-a
              - kind: ConfigMap
                name: ca
                namespace: team-a
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
      port: 80
      protocol: Http
backends:
  "team-a/app:1":
    endpoints: []
    protocol: Http1
  "team-a/app:2":
    endpoints: []
    protocol: Http1
  "team-a/app:3":
    endpoints: []
    protocol: Http1
trustBundles:
  ConfigMap team-a/ca: 1
  ConfigMap team-a/empty: 0
  ConfigMap team-a/nothing: 0
statuses:
  BackendTLSPolicy team-a/missing:
    Gateway team-a/web:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: ConfigMap team-a/nothing does not exist"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap team-a/nothing does not exist"
  BackendTLSPolicy team-a/of-a-missing-port:
    Gateway team-a/web:
    - "Accepted=False TargetNotFound @1: spec.targetRefs[0]: Service team-a/app has no port named htps"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
  BackendTLSPolicy team-a/of-another-kind:
    Gateway team-a/web:
    - "Accepted=False NoValidCACertificate @1: no certificate authority is trusted, so requests fail: spec.validation.caCertificateRefs[0]: kind Service of group \"\" is not supported; use a ConfigMap, a Secret or a ClusterTrustBundle"
    - "ResolvedRefs=False InvalidKind @1: spec.validation.caCertificateRefs[0]: kind Service of group \"\" is not supported; use a ConfigMap, a Secret or a ClusterTrustBundle"
  BackendTLSPolicy team-a/partly:
    Gateway team-a/web:
    - "Accepted=True Accepted @1: the policy is accepted"
    - "ResolvedRefs=False InvalidCACertificateRef @1: spec.validation.caCertificateRefs[0]: ConfigMap team-a/empty: ca.crt has no usable certificate (it contains no certificate)"
  Gateway team-a/web:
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
  HTTPRoute team-a/shop:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False NoValidCACertificate @1: spec.rules[0].backendRefs[0]: BackendTLSPolicy team-a/missing trusts no certificate authority, so connections to Service team-a/app fail; see its status; spec.rules[0].backendRefs[1]: BackendTLSPolicy team-a/of-another-kind trusts no certificate authority, so connections to Service team-a/app fail; see its status"
    parent: Gateway team-a/web
    served: true
