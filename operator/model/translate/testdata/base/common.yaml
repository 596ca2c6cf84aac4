# Applied before every case.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: shardway}
spec: {controllerName: shardway.dev/gateway-controller}
---
apiVersion: v1
kind: Service
metadata:
  namespace: team-a
  name: app
  annotations: {shardway.dev/endpoints: "127.0.0.1:9001"}
spec:
  ports: [{name: http, port: 80}]
---
apiVersion: v1
kind: Service
metadata:
  namespace: team-b
  name: app
  annotations: {shardway.dev/endpoints: "127.0.0.1:9002"}
spec:
  ports: [{name: http, port: 80}]
