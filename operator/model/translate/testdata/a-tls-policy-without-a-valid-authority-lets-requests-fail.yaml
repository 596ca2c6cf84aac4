apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: app}
spec: {ports: [{name: a, port: 1}, {name: b, port: 2}, {name: c, port: 3}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: shop}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: app, port: 1}, {name: app, port: 2}, {name: app, port: 3}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: team-a, name: missing}
spec:
  targetRefs: [{group: "", kind: Service, name: app, sectionName: a}]
  validation: {hostname: a.test, caCertificateRefs: [{group: "", kind: ConfigMap, name: nothing}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: team-a, name: of-another-kind}
spec:
  targetRefs: [{group: "", kind: Service, name: app, sectionName: b}]
  validation: {hostname: b.test, caCertificateRefs: [{group: "", kind: Service, name: app}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: team-a, name: partly}
spec:
  targetRefs: [{group: "", kind: Service, name: app, sectionName: c}]
  validation: {hostname: c.test, caCertificateRefs: [{group: "", kind: ConfigMap, name: empty}, {group: "", kind: ConfigMap, name: ca}]}
---
apiVersion: v1
kind: ConfigMap
metadata: {namespace: team-a, name: empty}
data: {ca.crt: ""}
---
apiVersion: v1
kind: ConfigMap
metadata: {namespace: team-a, name: ca, annotations: {test/ca: "true"}}
---
# The policy has no effect on a port that does not exist.
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {namespace: team-a, name: of-a-missing-port}
spec:
  targetRefs: [{group: "", kind: Service, name: app, sectionName: htps}]
  validation: {hostname: app.example.com, wellKnownCACertificates: System}
