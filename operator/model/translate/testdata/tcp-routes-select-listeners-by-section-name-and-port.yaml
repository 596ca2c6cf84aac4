apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: tcp}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: postgres, port: 5432, protocol: TCP}
  - {name: redis, port: 6379, protocol: TCP}
  - {name: http, port: 80, protocol: HTTP}
  - {name: tls, port: 443, protocol: TLS, tls: {mode: Passthrough}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {namespace: team-a, name: to-all}
spec:
  parentRefs: [{name: tcp}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
---
# The older route gets all connections, but both are accepted and counted.
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {namespace: team-a, name: to-redis}
spec:
  parentRefs: [{name: tcp, port: 6379}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {namespace: team-a, name: to-others}
spec:
  parentRefs: [{name: tcp, sectionName: http}, {name: tcp, sectionName: tls}, {name: tcp, sectionName: none}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
