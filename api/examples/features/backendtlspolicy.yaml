# TLS to a Service, and a route to it.
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: demo, name: secure}
spec:
  targetRefs: [{group: "", kind: Service, name: secure}]
  validation:
    hostname: secure.demo.test
    caCertificateRefs: [{group: "", kind: ConfigMap, name: demo-ca}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: secure}
spec:
  parentRefs: [{name: edge, sectionName: http}]
  hostnames: [secure.demo.test]
  rules:
  - backendRefs: [{name: secure, port: 443}]
