apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: dual}
spec: {ipFamilyPolicy: PreferDualStack, ipFamilies: [IPv6, IPv4], ports: [{port: 80}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: dual-v4, labels: {kubernetes.io/service-name: dual}}
addressType: IPv4
ports: [{name: "", port: 8080, protocol: TCP}]
endpoints:
- {addresses: [10.0.0.1]}
- {addresses: [10.0.0.2]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: dual-v6, labels: {kubernetes.io/service-name: dual}}
addressType: IPv6
ports: [{name: "", port: 8080, protocol: TCP}]
endpoints:
- {addresses: ["fd00::1"]}
- {addresses: ["fd00::2"], conditions: {ready: false, serving: true, terminating: true}}
---
# Its primary family has no ready endpoint.
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: half}
spec: {ipFamilies: [IPv6, IPv4], ports: [{port: 80}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: half-v6, labels: {kubernetes.io/service-name: half}}
addressType: IPv6
ports: [{name: "", port: 8080, protocol: TCP}]
endpoints:
- {addresses: ["fd00::1"], conditions: {ready: false, serving: true, terminating: true}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: half-v4, labels: {kubernetes.io/service-name: half}}
addressType: IPv4
ports: [{name: "", port: 8080, protocol: TCP}]
endpoints:
- {addresses: [10.0.0.1]}
---
# With publishNotReadyAddresses, Kubernetes sets ready in the slice, even for a terminating endpoint.
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: published}
spec: {publishNotReadyAddresses: true, ports: [{port: 80}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: published, labels: {kubernetes.io/service-name: published}}
addressType: IPv4
ports: [{name: "", port: 8080, protocol: TCP}]
endpoints:
- {addresses: [10.0.0.1], conditions: {ready: true, serving: false, terminating: true}}
---
# Hints of the slices are used, also without trafficDistribution.
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: hinted}
spec: {ports: [{port: 80}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: hinted, labels: {kubernetes.io/service-name: hinted}}
addressType: IPv4
ports: [{name: "", port: 8080, protocol: TCP}]
endpoints:
- {addresses: [10.0.0.1], zone: a, nodeName: n1, hints: {forZones: [{name: b}, {name: a}]}}
- {addresses: [10.0.0.2], zone: a, nodeName: n2}
---
# With trafficDistribution but without hints, the zones and nodes of the endpoints are used.
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: close}
spec: {trafficDistribution: PreferClose, ports: [{port: 80}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: close, labels: {kubernetes.io/service-name: close}}
addressType: IPv4
ports: [{name: "", port: 8080, protocol: TCP}]
endpoints:
- {addresses: [10.0.0.1], zone: a, nodeName: n1}
- {addresses: [10.0.0.2]}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: same-node}
spec: {trafficDistribution: PreferSameNode, ports: [{port: 80}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: same-node, labels: {kubernetes.io/service-name: same-node}}
addressType: IPv4
ports: [{name: "", port: 8080, protocol: TCP}]
endpoints:
- {addresses: [10.0.0.1], zone: a, nodeName: n1}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: dual, port: 80}, {name: half, port: 80}, {name: published, port: 80}, {name: hinted, port: 80}, {name: close, port: 80}, {name: same-node, port: 80}]}]
