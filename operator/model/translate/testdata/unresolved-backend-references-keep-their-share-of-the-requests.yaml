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
  - matches: [{path: {value: /missing}}]
    backendRefs: [{name: no-such-service, port: 80, weight: 1}, {name: app, port: 80, weight: 3}]
  - matches: [{path: {value: /port}}]
    backendRefs: [{name: app, port: 81}]
  - matches: [{path: {value: /kind}}]
    backendRefs: [{group: example.com, kind: Bucket, name: app, port: 80}]
  - matches: [{path: {value: /not-permitted}}]
    backendRefs: [{namespace: team-b, name: app, port: 80}]
  - matches: [{path: {value: /good}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: unknown-kind}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{kind: NonExistent, name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: not-permitted}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{namespace: team-b, name: no-such-service, port: 80}]}]
