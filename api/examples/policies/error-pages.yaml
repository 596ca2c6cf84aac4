apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: demo, name: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]
  errorPages:
  - statuses: [502, 503, 504]
    from: Any
    body: {inline: "<h1>We will be back soon</h1>"}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: shop}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /shop}}]
    filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
    backendRefs: [{name: app, port: 80}]
