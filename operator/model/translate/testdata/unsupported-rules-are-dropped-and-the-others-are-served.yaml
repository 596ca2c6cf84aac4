apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app, generation: 2}
spec:
  parentRefs: [{name: web}]
  rules:
  - matches: [{path: {value: /served}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /sticky}}]
    sessionPersistence: {type: Header, header: {name: Connection}}
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /two-actions-for-one-header}}]
    filters:
    - type: RequestHeaderModifier
      requestHeaderModifier: {set: [{name: X-One, value: a}], remove: [x-one]}
    backendRefs: [{name: app, port: 80}]
