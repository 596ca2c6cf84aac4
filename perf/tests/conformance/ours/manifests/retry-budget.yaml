apiVersion: gateway.networking.x-k8s.io/v1alpha1
kind: XBackendTrafficPolicy
metadata: {namespace: gateway-conformance-infra, name: first}
spec:
  targetRefs: [{group: "", kind: Service, name: infra-backend-v3}]
  retryConstraint: {budget: {percent: 0}, minRetryRate: {count: 1, interval: 1h}}
---
apiVersion: gateway.networking.x-k8s.io/v1alpha1
kind: XBackendTrafficPolicy
metadata: {namespace: gateway-conformance-infra, name: second}
spec:
  targetRefs: [{group: "", kind: Service, name: infra-backend-v3}]
  retryConstraint: {budget: {percent: 100}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: retried}
spec:
  parentRefs: [{name: same-namespace}]
  rules:
  - retry: {codes: [500], attempts: 1}
    backendRefs: [{name: infra-backend-v3, port: 8080}]
