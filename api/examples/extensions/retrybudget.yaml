apiVersion: gateway.networking.x-k8s.io/v1alpha1
kind: XBackendTrafficPolicy
metadata: {namespace: demo, name: few-retries}
spec:
  targetRefs: [{group: "", kind: Service, name: canary}]
  retryConstraint:
    budget: {percent: 10, interval: 10s}
    minRetryRate: {count: 1, interval: 10s}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: retried}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /status}}]
    retry: {codes: [500], attempts: 3}
    backendRefs: [{name: canary, port: 80}]
