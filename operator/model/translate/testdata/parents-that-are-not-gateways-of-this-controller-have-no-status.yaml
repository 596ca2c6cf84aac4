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
  parentRefs:
  - {name: no-such-gateway}
  - {group: "", kind: Service, name: app}
  - {group: example.com, kind: Gateway, name: web}
  rules: [{backendRefs: [{name: app, port: 80}]}]
