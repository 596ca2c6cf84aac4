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
  - matches: [{path: {value: /served}}]
    filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: [X-Debug]}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /request}}]
    filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: ["x-debug "]}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /response}}]
    filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {remove: ["X Foo"]}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /backend}}]
    backendRefs:
    - name: app
      port: 80
      filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: [""]}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: other}
spec:
  parentRefs: [{name: web}]
  rules:
  - backendRefs: [{name: app, port: 80}]
