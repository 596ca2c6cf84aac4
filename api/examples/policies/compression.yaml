apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: demo, name: catalogue}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: catalogue}]
  compression: {minSize: "100"}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: catalogue}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /catalogue}}]
    backendRefs: [{name: app, port: 80}]
