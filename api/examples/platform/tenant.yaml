apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: demo, name: edge}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 8080, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: demo, name: app}
spec:
  ports: [{port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: comments}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /comments}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: uploads}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /uploads}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: demo, name: uploads}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: uploads}]
  requestBody: {maxSize: 10Mi}
---
# It applies in addition to the platform's list.
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: uploads}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: uploads}]
  clientIPs: {allow: [127.0.0.0/25]}
