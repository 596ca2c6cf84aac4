apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: hostname}
spec:
  gatewayClassName: shardway
  addresses: [{type: Hostname, value: web.example.com}]
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: ip}
spec:
  gatewayClassName: shardway
  addresses: [{type: IPAddress, value: 127.0.0.9}, {type: IPAddress}]
  listeners: [{name: http, port: 80, protocol: HTTP}]
