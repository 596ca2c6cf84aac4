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
  - matches: [{path: {value: /rule}}]
    filters:
    - {type: ExtensionRef, extensionRef: {group: example.com, kind: Limit, name: limit}}
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /backend}}]
    backendRefs:
    - name: app
      port: 80
      filters:
      - {type: ExtensionRef, extensionRef: {group: example.com, kind: Limit, name: limit}}
