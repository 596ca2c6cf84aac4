apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: gateway-conformance-infra, name: policies}
spec:
  gatewayClassName: "{GATEWAY_CLASS_NAME}"
  listeners:
  - {name: http, port: 80, protocol: HTTP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: policies}
spec:
  parentRefs: [{name: policies}]
  rules:
  - name: staff
    matches: [{path: {value: /staff}}]
    backendRefs: [{name: infra-backend-v1, port: 8080}]
  - name: limited
    backendRefs: [{name: infra-backend-v1, port: 8080}]
---
apiVersion: v1
kind: Secret
metadata: {namespace: gateway-conformance-infra, name: policy-users}
stringData:
  auth: "ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: gateway-conformance-infra, name: staff}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: policies, sectionName: staff}]
  basicAuth: {secretRef: {name: policy-users}, userHeader: X-User}
---
apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: gateway-conformance-infra, name: limited}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: policies, sectionName: limited}]
  rateLimits:
  - {name: each-client, rate: {count: 20, interval: 24h}, by: [{type: Header, name: X-Client}]}
---
apiVersion: shardway.dev/v1alpha1
kind: BackendPolicy
metadata: {namespace: gateway-conformance-infra, name: checked}
spec:
  targetRefs: [{group: "", kind: Service, name: infra-backend-v1}, {group: "", kind: Service, name: missing}]
  healthCheck: {type: HTTP}
