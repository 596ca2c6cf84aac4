apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: some}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: own-protocol-on-the-same-port, port: 80, protocol: example.com/own}
  - {name: own-protocol, port: 1111, protocol: example.com/own}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: none}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: udp, port: 53, protocol: UDP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: some}, {name: none}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
