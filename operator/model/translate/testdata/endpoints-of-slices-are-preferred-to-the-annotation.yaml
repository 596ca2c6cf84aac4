apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: sliced, annotations: {shardway.dev/endpoints: "127.0.0.1:9999"}}
spec:
  ports: [{name: http, port: 80, targetPort: web}, {name: admin, port: 9000}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: sliced-1, labels: {kubernetes.io/service-name: sliced}}
addressType: IPv4
ports: [{name: http, port: 8080, protocol: TCP}, {name: admin, port: 9000, protocol: TCP}]
endpoints:
- {addresses: [10.0.0.2], zone: zone-b}
- {addresses: [10.0.0.1], conditions: {ready: true}, zone: zone-a}
- {addresses: [10.0.0.3], conditions: {ready: false, serving: true, terminating: true}}
- {addresses: [10.0.0.4], conditions: {ready: false, serving: false}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: sliced-2, labels: {kubernetes.io/service-name: sliced}}
addressType: IPv6
ports: [{name: http, port: 8081, protocol: TCP}]
endpoints:
- {addresses: ["fd00::1"]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: sliced-3-lists-one-again, labels: {kubernetes.io/service-name: sliced}}
addressType: IPv4
ports: [{name: http, port: 8080, protocol: TCP}]
endpoints:
- {addresses: [10.0.0.3], conditions: {ready: true}}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: elsewhere}
spec: {type: ExternalName, externalName: Elsewhere.example.net}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: empty}
spec: {ports: [{port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: sliced, port: 80}, {name: app, port: 80}, {name: elsewhere, port: 8080}, {name: empty, port: 80}]}]
