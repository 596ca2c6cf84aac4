apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: gateway-conformance-infra, name: clients}
spec:
  gatewayClassName: "{GATEWAY_CLASS_NAME}"
  tls:
    frontend:
      default:
        validation:
          caCertificateRefs: [{group: "", kind: ConfigMap, name: tls-checks-ca-certificate}]
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: tls-checks-certificate}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: clients}
spec:
  parentRefs: [{name: clients}]
  rules:
  - backendRefs: [{name: infra-backend-v1, port: 8080}]
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: gateway-conformance-infra, name: gateway}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: clients}, {group: gateway.networking.k8s.io, kind: Gateway, name: missing}]
  clientIP: {from: XForwardedFor, trustedHops: 1}
  paths: {mergeSlashes: true}
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: gateway-conformance-infra, name: listener}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: clients, sectionName: https}]
  disable: [clientIP]
  proxyProtocol: {mode: Required, trustedCIDRs: [0.0.0.0/0]}
  tls: {maxVersion: "1.2", cipherSuites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384], groups: [secp384r1]}
  clientCertificate: {forward: Leaf}
