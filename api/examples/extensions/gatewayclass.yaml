# The class that all Gateways of Shardway name.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: shardway
spec:
  controllerName: shardway.dev/gateway-controller
