apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  allowedListeners: {namespaces: {from: All}}
  listeners: [{name: http, port: 80, protocol: HTTP, hostname: gateway.test}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-a, name: younger, creationTimestamp: "2024-02-01T00:00:00Z"}
spec:
  parentRef: {name: web}
  listeners:
  - {name: taken-by-the-gateway, port: 80, protocol: HTTP, hostname: gateway.test}
  - {name: taken-by-the-older, port: 80, protocol: HTTP, hostname: set.test}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-b, name: older, creationTimestamp: "2024-01-02T00:00:00Z"}
spec:
  parentRef: {name: web, namespace: team-a}
  listeners:
  - {name: http, port: 80, protocol: HTTP, hostname: set.test}
  - {name: tcp, port: 80, protocol: TCP}
