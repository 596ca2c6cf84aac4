apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: with-parameters}
spec:
  controllerName: shardway.dev/gateway-controller
  parametersRef: {group: "", kind: ConfigMap, namespace: team-a, name: parameters}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: with-parameters
  listeners: [{name: http, port: 80, protocol: HTTP}]
