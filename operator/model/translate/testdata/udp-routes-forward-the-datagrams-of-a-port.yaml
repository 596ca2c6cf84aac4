# TCP 53 and UDP 53 are two ports, of the Gateway and of the Service.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: dns}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: udp, port: 53, protocol: UDP}
  - {name: tcp, port: 53, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: resolver}
spec: {ports: [{name: dns-tcp, port: 53, protocol: TCP}, {name: dns-udp, port: 53, protocol: UDP}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: team-a, name: resolver-1, labels: {kubernetes.io/service-name: resolver}}
addressType: IPv4
endpoints: [{addresses: [10.0.0.7]}]
ports: [{name: dns-tcp, port: 1053, protocol: TCP}, {name: dns-udp, port: 2053, protocol: UDP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: UDPRoute
metadata: {namespace: team-a, name: dns}
spec:
  parentRefs: [{name: dns}]
  rules: [{backendRefs: [{name: resolver, port: 53, weight: 3}, {name: missing, port: 53}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {namespace: team-a, name: dns}
spec:
  parentRefs: [{name: dns}]
  rules: [{backendRefs: [{name: resolver, port: 53}]}]
---
# The Service has no UDP port 80, and the listener has another protocol.
apiVersion: gateway.networking.k8s.io/v1
kind: UDPRoute
metadata: {namespace: team-a, name: mistaken}
spec:
  parentRefs: [{name: dns, sectionName: tcp}, {name: dns, sectionName: udp}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
