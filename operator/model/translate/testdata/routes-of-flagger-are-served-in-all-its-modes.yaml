# The HTTPRoutes that Flagger 1.43 writes in each of its modes.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: app-primary, annotations: {shardway.dev/endpoints: "127.0.0.1:9001"}}
spec: {ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: app-canary, annotations: {shardway.dev/endpoints: "127.0.0.1:9001"}}
spec: {ports: [{port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: weights}
spec:
  parentRefs: [{name: web}]
  hostnames: [weights.test]
  rules:
  - matches: [{path: {type: PathPrefix, value: /}}]
    backendRefs:
    - {group: "", kind: Service, name: app-primary, port: 80, weight: 90}
    - {group: "", kind: Service, name: app-canary, port: 80, weight: 10}
    timeouts: {request: 15s}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: ab-test}
spec:
  parentRefs: [{name: web}]
  hostnames: [ab.test]
  rules:
  - matches:
    - path: {type: PathPrefix, value: /}
      headers: [{type: RegularExpression, name: user-agent, value: ".*Firefox.*"}]
    - path: {type: PathPrefix, value: /}
      headers: [{type: Exact, name: x-canary, value: insider}]
    backendRefs:
    - {group: "", kind: Service, name: app-primary, port: 80, weight: 0}
    - {group: "", kind: Service, name: app-canary, port: 80, weight: 100}
  - matches: [{path: {type: PathPrefix, value: /}}]
    backendRefs: [{group: "", kind: Service, name: app-primary, port: 80, weight: 100}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: affinity}
spec:
  parentRefs: [{name: web}]
  hostnames: [affinity.test]
  rules:
  - matches:
    - headers: [{type: RegularExpression, name: Cookie, value: ".*app-cookie.*xHtGWnPoRe.*"}]
    backendRefs:
    - {group: "", kind: Service, name: app-primary, port: 80, weight: 0}
    - {group: "", kind: Service, name: app-canary, port: 80, weight: 100}
  - matches: [{path: {type: PathPrefix, value: /}}]
    backendRefs:
    - {group: "", kind: Service, name: app-primary, port: 80, weight: 90}
    - group: ""
      kind: Service
      name: app-canary
      port: 80
      weight: 10
      filters:
      - type: ResponseHeaderModifier
        responseHeaderModifier: {add: [{name: Set-Cookie, value: "app-cookie=xHtGWnPoRe; Max-Age=86400"}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: mirror}
spec:
  parentRefs: [{name: web}]
  hostnames: [mirror.test]
  rules:
  - matches: [{path: {type: PathPrefix, value: /}}]
    filters:
    - type: RequestMirror
      requestMirror: {backendRef: {group: "", kind: Service, name: app-canary, port: 80}}
    backendRefs:
    - {group: "", kind: Service, name: app-primary, port: 80, weight: 100}
    - {group: "", kind: Service, name: app-canary, port: 80, weight: 0}
