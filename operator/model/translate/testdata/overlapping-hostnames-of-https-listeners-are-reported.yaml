apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: foo-com, port: 443, protocol: HTTPS, hostname: foo.example.com, tls: {certificateRefs: [{name: foo-com}]}}
  - {name: foo-org, port: 443, protocol: HTTPS, hostname: foo.example.org, tls: {certificateRefs: [{name: foo-org}]}}
  - {name: any-com, port: 443, protocol: HTTPS, hostname: "*.example.com", tls: {certificateRefs: [{name: bar-com}]}}
  - {name: other-port, port: 8443, protocol: HTTPS, hostname: "*.example.com", tls: {certificateRefs: [{name: bar-com}]}}
  - {name: clear, port: 80, protocol: HTTP, hostname: "*.example.com"}
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: foo-com, annotations: {test/certificate: foo.example.com}}
type: kubernetes.io/tls
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: bar-com, annotations: {test/certificate: bar.example.com}}
type: kubernetes.io/tls
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: foo-org, annotations: {test/certificate: foo.example.org}}
type: kubernetes.io/tls
