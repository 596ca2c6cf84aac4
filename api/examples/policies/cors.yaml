apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: widgets}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: widgets}]
  cors:
    allowOrigins: [https://app.test]
    allowMethods: [GET, PUT]
    allowCredentials: true
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: widgets}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /widgets}}]
    backendRefs: [{name: app, port: 80}]
