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
  - matches: [{path: {value: /default}}]
    retry: {}
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /all}}]
    retry: {codes: [503, 500], attempts: 3, backoff: 100ms}
    timeouts: {request: 10s, backendRequest: 2s}
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /disabled}}]
    retry: {codes: [500], attempts: 0}
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /too-many}}]
    retry: {attempts: 100}
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /too-long}}]
    retry: {backoff: 61s}
    backendRefs: [{name: app, port: 80}]
