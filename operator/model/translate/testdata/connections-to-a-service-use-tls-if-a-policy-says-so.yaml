apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  tls: {backend: {clientCertificateRef: {name: own}}}
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata: {namespace: team-a, name: own, annotations: {test/certificate: "gateway.test"}}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: app}
spec: {ports: [{name: web, port: 443, appProtocol: HTTPS}, {name: other, port: 444, appProtocol: https}, {name: plain, port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: without-policy}
spec: {ports: [{port: 443, appProtocol: kubernetes.io/wss}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: shop}
spec:
  parentRefs: [{name: web}]
  rules:
  - {matches: [{path: {value: /port}}], backendRefs: [{name: app, port: 443}]}
  - {matches: [{path: {value: /service}}], backendRefs: [{name: app, port: 444}]}
  - {matches: [{path: {value: /missing}}], backendRefs: [{name: without-policy, port: 443}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: team-a, name: of-the-port}
spec:
  targetRefs: [{group: "", kind: Service, name: app, sectionName: web}]
  validation:
    hostname: port.example.com
    caCertificateRefs: [{group: "", kind: ConfigMap, name: ca}]
    subjectAltNames: [{type: URI, uri: "spiffe://example.com/app"}, {type: Hostname, hostname: app.example.com}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: team-a, name: of-the-service}
spec:
  targetRefs: [{group: "", kind: Service, name: app}]
  validation: {hostname: service.example.com, wellKnownCACertificates: System}
---
# Younger, because its name comes later.
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: team-a, name: too-late}
spec:
  targetRefs: [{group: "", kind: Service, name: app}]
  validation: {hostname: late.example.com, wellKnownCACertificates: System}
---
# No route uses the Service, so the policy has no status.
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: team-a, name: unused}
spec:
  targetRefs: [{group: "", kind: Service, name: unused}]
  validation: {hostname: unused.example.com, wellKnownCACertificates: System}
---
apiVersion: v1
kind: ConfigMap
metadata: {namespace: team-a, name: ca, annotations: {test/ca: "true"}}
