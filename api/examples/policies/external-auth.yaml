# As auth-url, auth-signin and auth-response-headers of ingress-nginx. The echo backend allows each bearer token.
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: account}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: account}]
  extAuth:
    backendRef: {name: authorizer, port: 80}
    path: /authorize
    signInURL: https://login.test/?rd={url}
    allowedResponseHeaders: [X-User]
    # Optional: without it, each request causes a call.
    cache: {by: [{type: Header, name: Authorization}], ttl: 10s}
---
apiVersion: v1
kind: Service
metadata: {namespace: demo, name: authorizer}
spec:
  ports: [{port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: account}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /account}}]
    backendRefs: [{name: app, port: 80}]
