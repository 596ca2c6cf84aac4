apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: office}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: office}]
  clientIPs:
    allow: [10.0.0.0/8, 127.0.0.0/24]
    deny: [127.0.0.66]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: office}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /office}}]
    backendRefs: [{name: app, port: 80}]
