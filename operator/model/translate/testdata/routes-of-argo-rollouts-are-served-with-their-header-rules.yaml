# An HTTPRoute during a canary of Argo Rollouts: its plugin changes the weights and appends a rule for each header route.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: app-stable, annotations: {shardway.dev/endpoints: "127.0.0.1:9001"}}
spec: {ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: app-canary, annotations: {shardway.dev/endpoints: "127.0.0.1:9001"}}
spec: {ports: [{port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web}]
  rules:
  - matches: [{path: {type: PathPrefix, value: /}}]
    backendRefs:
    - {group: "", kind: Service, name: app-stable, port: 80, weight: 70}
    - {group: "", kind: Service, name: app-canary, port: 80, weight: 30}
  - matches:
    - path: {type: PathPrefix, value: /}
      headers:
      - {type: Exact, name: x-tester, value: "true"}
      - {type: RegularExpression, name: x-version, value: "v2.*"}
    filters: []
    backendRefs: [{group: "", kind: Service, name: app-canary, port: 80}]
