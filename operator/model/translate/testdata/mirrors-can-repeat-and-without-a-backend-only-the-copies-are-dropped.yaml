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
  - matches: [{path: {value: /mirrored}}]
    filters:
    - {type: RequestMirror, requestMirror: {backendRef: {name: copy, port: 80}}}
    - {type: RequestMirror, requestMirror: {backendRef: {name: copy, port: 81}, percent: 20}}
    backendRefs:
    - name: app
      port: 80
      filters: [{type: RequestMirror, requestMirror: {backendRef: {name: copy, port: 80}, fraction: {numerator: 1, denominator: 3}}}]
  - matches: [{path: {value: /without-copies}}]
    filters:
    - {type: RequestMirror, requestMirror: {backendRef: {name: missing, port: 80}}}
    - {type: RequestMirror, requestMirror: {backendRef: {namespace: team-b, name: secret, port: 80}}}
    backendRefs: [{name: app, port: 80}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: copy}
spec: {ports: [{port: 80}, {port: 81, name: other}]}
