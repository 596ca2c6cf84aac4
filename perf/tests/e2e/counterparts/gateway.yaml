# The scripts add the Secret, their Services, routes and policies.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: shardway }
spec:
  controllerName: shardway.dev/gateway-controller
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { namespace: demo, name: edge }
spec:
  gatewayClassName: shardway
  listeners:
    - { name: http, port: 80, protocol: HTTP }
    - { name: https, port: 443, protocol: HTTPS, tls: { certificateRefs: [{ name: edge }] } }
