apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: tcp}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: tcp, port: 5432, protocol: TCP}
  - {name: tls, port: 443, protocol: TLS, tls: {mode: Passthrough}}
---
# The protocol of the application does not matter for connections.
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: secure, annotations: {shardway.dev/endpoints: "127.0.0.1:9003"}}
spec:
  ports: [{name: https, port: 443, appProtocol: https}, {name: dns, port: 53, protocol: UDP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {namespace: team-a, name: tcp}
spec:
  parentRefs: [{name: tcp}]
  rules:
  - backendRefs:
    - {name: secure, port: 443, weight: 70}
    - {name: missing, port: 443, weight: 20}
    - {name: secure, port: 53}
    - {name: app, port: 80, weight: 0}
---
# Only the TLSRoutes of team-a may refer to the Services of team-b.
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: team-b, name: tls}
spec:
  from: [{group: gateway.networking.k8s.io, kind: TLSRoute, namespace: team-a}]
  to: [{group: "", kind: Service}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata: {namespace: team-a, name: permitted}
spec:
  parentRefs: [{name: tcp}]
  hostnames: [a.example.com]
  rules: [{backendRefs: [{name: app, namespace: team-b, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {namespace: team-a, name: not-permitted}
spec:
  parentRefs: [{name: tcp}]
  rules: [{backendRefs: [{name: app, namespace: team-b, port: 80}, {kind: Deployment, group: apps, name: app, port: 80}]}]
