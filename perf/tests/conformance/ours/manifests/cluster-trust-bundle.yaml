apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: gateway-conformance-infra, name: trusting}
spec:
  gatewayClassName: "{GATEWAY_CLASS_NAME}"
  tls:
    frontend:
      default:
        validation:
          caCertificateRefs: [{group: certificates.k8s.io, kind: ClusterTrustBundle, name: conformance}]
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: tls-checks-certificate}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: gateway-conformance-infra, name: trusting}
spec:
  targetRefs: [{group: "", kind: Service, name: tls-backend}]
  validation:
    hostname: abc.example.com
    caCertificateRefs: [{group: certificates.k8s.io, kind: ClusterTrustBundle, name: conformance}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: trusting}
spec:
  parentRefs: [{name: trusting}]
  rules:
  - backendRefs: [{name: tls-backend, port: 443}]
