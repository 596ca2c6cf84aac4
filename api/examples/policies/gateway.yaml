# All other files use this Gateway. `up` starts an echo backend for the Service.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: shardway}
spec:
  controllerName: shardway.dev/gateway-controller
---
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
