apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: second, generation: 3}
spec: {controllerName: shardway.dev/gateway-controller}
