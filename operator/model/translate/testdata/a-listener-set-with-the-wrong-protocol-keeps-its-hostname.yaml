apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  allowedListeners: {namespaces: {from: All}}
  listeners: [{name: http, port: 8080, protocol: HTTP, hostname: "*.shop.test"}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-b, name: staff}
spec:
  parentRef: {name: web, namespace: team-a}
  listeners:
  - {name: staff, port: 8080, protocol: TLS, hostname: staff.shop.test, tls: {mode: Passthrough}}
