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
  - matches: [{path: {value: /weighted}}]
    backendRefs: [{name: app, port: 80, weight: 70}, {name: app, port: 80, weight: 0}, {name: app, port: 80}]
  - matches: [{path: {value: /without-backends}}]
