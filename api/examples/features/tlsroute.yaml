# The server name selects the route. With `mode: Passthrough` in the listener, the backend ends TLS itself.
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata: {namespace: demo, name: db}
spec:
  parentRefs: [{name: edge, sectionName: tls}]
  hostnames: [db.demo.test]
  rules:
  - backendRefs: [{name: app, port: 80}]
