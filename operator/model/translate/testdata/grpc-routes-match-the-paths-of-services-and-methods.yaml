apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP, hostname: "*.example.com"}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: users, annotations: {shardway.dev/endpoints: "127.0.0.1:9003"}}
spec:
  ports:
  - {name: default, port: 80}
  - {name: h2c, port: 81, appProtocol: kubernetes.io/h2c}
  - {name: http, port: 82, appProtocol: http}
  - {name: https, port: 83, appProtocol: https}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {namespace: team-a, name: users}
spec:
  parentRefs: [{name: web}]
  hostnames: [grpc.example.com]
  rules:
  - name: login
    matches:
    - method: {service: com.example.User, method: Login}
      headers: [{name: Version, value: "2"}]
    - method: {service: com.example.Admin}
    filters:
    - type: RequestHeaderModifier
      requestHeaderModifier: {set: [{name: X-Route, value: login}]}
    backendRefs:
    - {name: users, port: 80, weight: 9}
    - {name: users, port: 81}
  - backendRefs: [{name: users, port: 80}]
  # HTTPRoutes use this port with HTTP/1.1.
  - matches: [{method: {method: Login}}]
    backendRefs: [{name: users, port: 82}]
  - matches:
    - method: {type: RegularExpression, service: "com\\.example\\..*", method: "Get.*"}
    - method: {type: RegularExpression, service: "com\\.example\\..*"}
    backendRefs: [{name: users, port: 80}]
---
# Each of these rules has a problem.
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {namespace: team-a, name: invalid}
spec:
  parentRefs: [{name: web}]
  rules:
  - matches: [{method: {type: RegularExpression, service: "com.example.("}}]
  - backendRefs: [{name: users, port: 83}]
  - backendRefs: [{name: app, namespace: team-b, port: 80}]
---
# An HTTPRoute uses HTTP/1.1 for a port that a GRPCRoute uses, too.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: users, port: 80}]}]
