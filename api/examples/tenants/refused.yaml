# Shardway refuses both Gateways. This hostname belongs to acme.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: copy
  namespace: globex
spec:
  gatewayClassName: shardway-shared
  listeners:
  - {name: http, protocol: HTTP, port: 80, hostname: shop.acme.test}
---
# The quota of globex is two Gateways.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: third
  namespace: globex
spec:
  gatewayClassName: shardway-shared
  listeners:
  - {name: http, protocol: HTTP, port: 80}
