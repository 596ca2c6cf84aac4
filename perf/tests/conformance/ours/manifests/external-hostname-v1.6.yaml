# The DNS server of the test cluster also serves its Services below external.test, so the test needs no internet.
apiVersion: gateway.networking.x-k8s.io/v1alpha1
kind: XBackend
metadata: {namespace: gateway-conformance-infra, name: external}
spec:
  type: ExternalHostname
  externalHostname: {hostname: tls-backend.gateway-conformance-infra.svc.external.test}
  port: {port: 443}
  tls:
    mode: ServerOnly
    validation:
      hostname: abc.example.com
      caCertificateRefs: [{group: "", kind: ConfigMap, name: tls-checks-ca-certificate}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: external}
spec:
  parentRefs: [{name: same-namespace}]
  rules:
  - backendRefs: [{group: gateway.networking.x-k8s.io, kind: XBackend, name: external}]
