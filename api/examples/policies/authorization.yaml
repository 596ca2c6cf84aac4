# Each user can read, and only the group admins can write. The key is in jwt.yaml.
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: orders}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: orders}]
  jwt:
    providers:
    - issuer: https://issuer.test
      audiences: [shop]
      jwks: {configMapRef: {name: issuer, key: jwks.json}}
  authorization:
    rules:
    - {action: Allow, methods: [GET]}
    - {action: Allow, claims: [{name: groups, values: [admins]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: orders}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /orders}}]
    backendRefs: [{name: app, port: 80}]
