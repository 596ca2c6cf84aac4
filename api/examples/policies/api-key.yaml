apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: partners}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: partners}]
  apiKey: {secretRef: {name: keys}, userHeader: X-Client}
---
apiVersion: v1
kind: Secret
metadata: {namespace: demo, name: keys}
stringData:
  acme: example-key-of-acme
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: partners}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /partners}}]
    backendRefs: [{name: app, port: 80}]
