# For Envoy's ext_authz, use `protocol: GRPC` and `grpc: {}` instead of `http`.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: account}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /account}}]
    filters:
    - type: ExternalAuth
      externalAuth:
        protocol: HTTP
        backendRef: {name: authorizer, port: 80}
        http: {path: /authorize, allowedHeaders: [Cookie], allowedResponseHeaders: [X-User]}
    backendRefs: [{name: app, port: 80}]
