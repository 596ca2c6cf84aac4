# Without `jwks`, the shards fetch the keys from the issuer.
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: api}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: api}]
  jwt:
    providers:
    - issuer: https://issuer.test
      audiences: [shop]
      jwks: {configMapRef: {name: issuer, key: jwks.json}}
      claimHeaders: [{claim: sub, header: X-User}]
---
# This key has signed ann.jwt and bob.jwt.
apiVersion: v1
kind: ConfigMap
metadata: {namespace: demo, name: issuer}
data:
  jwks.json: |
    {"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cfiWgQaMWIKkEHiNEWXAxJNGA7eZHHoA8mxobQYcVf0"}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: api}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /api}}]
    backendRefs: [{name: app, port: 80}]
