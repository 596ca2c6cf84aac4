apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: forms}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: forms}]
  csrf: {trustedOrigins: [https://admin.test]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: forms}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /forms}}]
    backendRefs: [{name: app, port: 80}]
