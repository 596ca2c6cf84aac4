apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: demo, name: search}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: search}]
  timeouts: {request: 10s, idle: 1s}
  retry: {attempts: 2, codes: [503]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: search}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /search}}]
    filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
    backendRefs: [{name: app, port: 80}]
