apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: tcp-80, port: 80, protocol: TCP}
  - {name: tls, port: 443, protocol: TLS, tls: {mode: Passthrough}}
  - {name: tcp-443, port: 443, protocol: TCP}
  - {name: distinct, port: 5432, protocol: TCP}
