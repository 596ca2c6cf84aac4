apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: demo, name: comments}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: comments}]
  requestBody: {maxSize: 1Ki}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: comments}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /comments}}]
    backendRefs: [{name: app, port: 80}]
