apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: tls}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: all, port: 443, protocol: TLS, tls: {mode: Passthrough}}
  - {name: some, port: 8443, protocol: TLS, hostname: "*.example.com", tls: {mode: Passthrough}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: tls}]
  hostnames: [a.example.com, "*.example.net"]
  rules: [{backendRefs: [{name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata: {namespace: team-a, name: other-hostname}
spec:
  parentRefs: [{name: tls, sectionName: some}]
  hostnames: [example.com]
  rules: [{backendRefs: [{name: app, port: 80}]}]
