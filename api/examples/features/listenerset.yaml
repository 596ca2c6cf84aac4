# A listener outside the Gateway object, and a route for it.
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: demo, name: extra}
spec:
  parentRef: {name: edge}
  listeners:
  - {name: http, port: 8081, protocol: HTTP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: extra}
spec:
  parentRefs: [{kind: ListenerSet, name: extra}]
  rules:
  - backendRefs: [{name: app, port: 80}]
