# All connections of a listener. If it has several routes, the oldest one gets them.
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {namespace: demo, name: db}
spec:
  parentRefs: [{name: edge, sectionName: tcp}]
  rules:
  - backendRefs: [{name: app, port: 80}]
