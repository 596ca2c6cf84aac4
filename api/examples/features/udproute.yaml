# All datagrams of a listener. The port of the Service must have protocol UDP.
apiVersion: gateway.networking.k8s.io/v1
kind: UDPRoute
metadata: {namespace: demo, name: dns}
spec:
  parentRefs: [{name: edge, sectionName: udp}]
  rules:
  - backendRefs: [{name: dns, port: 53}]
