apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web, generation: 4}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: all, port: 80, protocol: HTTP}
  - {name: wildcard, port: 80, protocol: HTTP, hostname: "*.example.com"}
  - {name: exact, port: 80, protocol: HTTP, hostname: foo.example.com}
  - {name: other-port, port: 8080, protocol: HTTP, hostname: foo.example.com}
