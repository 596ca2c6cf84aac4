apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: external-auth}
spec:
  parentRefs: [{name: same-namespace}]
  rules:
  - matches: [{path: {value: /http}}]
    filters:
    - type: ExternalAuth
      externalAuth: {protocol: HTTP, backendRef: {name: authorizer, port: 8080}, http: {path: /check, allowedResponseHeaders: [X-User, X-Checked]}, forwardBody: {maxSize: 8}}
    backendRefs: [{name: infra-backend-v1, port: 8080}]
  - matches: [{path: {value: /unlisted}}]
    filters:
    - type: ExternalAuth
      externalAuth: {protocol: HTTP, backendRef: {name: authorizer, port: 8080}, http: {path: /check}}
    backendRefs: [{name: infra-backend-v1, port: 8080}]
  - matches: [{path: {value: /grpc}}]
    filters:
    - type: ExternalAuth
      externalAuth: {protocol: GRPC, backendRef: {name: authorizer, port: 9000}, grpc: {}, forwardBody: {maxSize: 8}}
    backendRefs: [{name: infra-backend-v1, port: 8080}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: without-grant}
spec:
  parentRefs: [{name: same-namespace}]
  rules:
  - matches: [{path: {value: /without-grant}}]
    filters:
    - type: ExternalAuth
      externalAuth: {protocol: HTTP, http: {}, backendRef: {namespace: gateway-conformance-web-backend, name: web-backend, port: 8080}}
    backendRefs: [{name: infra-backend-v1, port: 8080}]
