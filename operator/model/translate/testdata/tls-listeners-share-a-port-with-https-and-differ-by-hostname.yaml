apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: https, port: 443, protocol: HTTPS, hostname: web.example.com, tls: {certificateRefs: [{name: web}]}}
  - {name: end, port: 443, protocol: TLS, hostname: end.example.com, tls: {mode: Terminate, certificateRefs: [{name: end}]}}
  - {name: pass, port: 443, protocol: TLS, hostname: "*.example.com", tls: {mode: Passthrough}}
  # The server name cannot select one of these two.
  - {name: indistinct-https, port: 443, protocol: HTTPS, hostname: same.example.com, tls: {certificateRefs: [{name: web}]}}
  - {name: indistinct-tls, port: 443, protocol: TLS, hostname: same.example.com, tls: {mode: Passthrough}}
  - {name: without-certificate, port: 444, protocol: TLS, tls: {mode: Terminate, options: {example.com/a: b}}}
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: web, annotations: {test/certificate: web.example.com}}
type: kubernetes.io/tls
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: end, annotations: {test/certificate: end.example.com}}
type: kubernetes.io/tls
---
# Without a section name, each route attaches only to the listeners that support its kind.
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata: {namespace: team-a, name: streams}
spec:
  parentRefs: [{name: web}]
  hostnames: ["*.example.com"]
  rules: [{name: all, backendRefs: [{name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: requests}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
