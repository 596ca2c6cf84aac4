apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: foo, port: 443, protocol: HTTPS, hostname: foo.example.com, tls: {certificateRefs: [{name: any}]}}
  - {name: bar, port: 443, protocol: HTTPS, hostname: bar.example.com, tls: {certificateRefs: [{name: any}]}}
  - {name: all, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: foo}]}}
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: any, annotations: {test/certificate: "*.example.com"}}
type: kubernetes.io/tls
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: foo, annotations: {test/certificate: foo.example.com}}
type: kubernetes.io/tls
