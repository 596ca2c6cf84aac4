apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  tls:
    frontend:
      default: {validation: {caCertificateRefs: [{group: "", kind: ConfigMap, name: ca}]}}
      perPort:
      - {port: 444, tls: {validation: {mode: AllowInsecureFallback, caCertificateRefs: [{group: "", kind: ConfigMap, name: ca}]}}}
      - {port: 445, tls: {}}
      - {port: 446, tls: {validation: {caCertificateRefs: [{group: "", kind: ConfigMap, name: ca, namespace: team-b}]}}}
      - {port: 447, tls: {validation: {caCertificateRefs: [{group: "", kind: Service, name: ca}]}}}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: default, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: fallback, port: 444, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: open, port: 445, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: not-permitted, port: 446, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: of-another-kind, port: 447, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata: {namespace: team-a, name: cert, annotations: {test/certificate: "*.test"}}
---
apiVersion: v1
kind: ConfigMap
metadata: {namespace: team-a, name: ca, annotations: {test/ca: "true"}}
---
apiVersion: v1
kind: ConfigMap
metadata: {namespace: team-b, name: ca, annotations: {test/ca: "true"}}
