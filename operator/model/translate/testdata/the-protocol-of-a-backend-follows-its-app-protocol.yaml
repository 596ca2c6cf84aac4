apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: many, annotations: {shardway.dev/endpoints: "127.0.0.1:9003"}}
spec:
  ports:
  - {name: http, port: 80, appProtocol: http}
  - {name: h2c, port: 81, appProtocol: kubernetes.io/h2c}
  - {name: ws, port: 82, appProtocol: kubernetes.io/ws}
  - {name: https, port: 83, appProtocol: https}
  - {name: wss, port: 84, appProtocol: kubernetes.io/wss}
  - {name: dns, port: 53, protocol: UDP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: served}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: many, port: 80}, {name: many, port: 81}, {name: many, port: 82}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: not-served}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: many, port: 83}, {name: many, port: 84}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: udp}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: many, port: 53}]}]
