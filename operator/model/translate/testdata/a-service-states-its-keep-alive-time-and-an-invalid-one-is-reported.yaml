apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: shop}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: valid, port: 80}, {name: invalid, port: 80}]}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: valid, annotations: {shardway.dev/keep-alive-timeout: 5s}}
spec: {ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: invalid, annotations: {shardway.dev/keep-alive-timeout: soon}}
spec: {ports: [{port: 80}]}
