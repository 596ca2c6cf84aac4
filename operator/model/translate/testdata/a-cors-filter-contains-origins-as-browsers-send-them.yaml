apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web}]
  rules:
  - filters:
    - type: CORS
      cors:
        allowOrigins: ["https://Example.com:443", "https://*.example.com", "http://localhost:3000"]
        allowCredentials: true
        allowMethods: [GET, PUT]
        allowHeaders: [Content-Type]
        exposeHeaders: [X-Total]
        maxAge: 600
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /all}}]
    filters: [{type: CORS, cors: {allowOrigins: ["*"], exposeHeaders: [X-Total, "*"]}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /port}}]
    filters: [{type: CORS, cors: {allowOrigins: ["https://example.com:70000"]}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /backend}}]
    backendRefs:
    - name: app
      port: 80
      filters: [{type: CORS, cors: {allowOrigins: ["*"]}}]
