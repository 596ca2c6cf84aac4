apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: demo, name: signup}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: signup}]
  rateLimits:
  - {name: each-client, rate: {count: 10, interval: 1h}, by: [{type: ClientIP}]}
  # It refuses nothing. The metric shardway_proxy_rate_limit_exceeded shows what it would refuse.
  - {name: trial, rate: {count: 2, interval: 1h}, mode: Observe}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: signup}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /signup}}]
    backendRefs: [{name: app, port: 80}]
