apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: sessions}
spec:
  parentRefs: [{name: same-namespace}]
  rules:
  - matches: [{path: {value: /permanent}}]
    sessionPersistence: {absoluteTimeout: 1h, cookie: {name: session, lifetimeType: Permanent}}
    backendRefs: [{name: infra-backend-v1, port: 8080}, {name: infra-backend-v2, port: 8080}]
  - matches: [{path: {value: /header}}]
    sessionPersistence: {type: Header, header: {name: X-Session}}
    backendRefs: [{name: infra-backend-v1, port: 8080}, {name: infra-backend-v2, port: 8080}]
  - matches: [{path: {value: /unnamed}}]
    sessionPersistence: {absoluteTimeout: 1h, cookie: {}}
    backendRefs: [{name: infra-backend-v1, port: 8080}, {name: infra-backend-v2, port: 8080}]
