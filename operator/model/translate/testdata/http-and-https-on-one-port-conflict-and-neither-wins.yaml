apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: clear, port: 443, protocol: HTTP}
  - name: tls
    port: 443
    protocol: HTTPS
    hostname: foo.example.com
    tls: {certificateRefs: [{name: foo}]}
  - {name: distinct, port: 80, protocol: HTTP}
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: foo, annotations: {test/certificate: foo.example.com}}
type: kubernetes.io/tls
