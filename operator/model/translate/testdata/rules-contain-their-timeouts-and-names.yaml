apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web}]
  rules:
  - {name: both, timeouts: {request: 1m30s, backendRequest: 500ms}, backendRefs: [{name: app, port: 80}]}
  - {name: disabled, timeouts: {request: 0s}, backendRefs: [{name: app, port: 80}]}
