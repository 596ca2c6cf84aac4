apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: staff}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: staff}]
  basicAuth: {secretRef: {name: users}, realm: Staff, userHeader: X-User}
---
# The output of `htpasswd -n ann`, with the password open-sesame.
apiVersion: v1
kind: Secret
metadata: {namespace: demo, name: users}
stringData:
  auth: |
    ann:$apr1$VXHS3eM2$igsklLHPzwCozu3L6uB2s0
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: staff}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /staff}}]
    backendRefs: [{name: app, port: 80}]
