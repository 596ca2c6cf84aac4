apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: blog }
spec:
  parentRefs: [{ name: web }]
  hostnames: [blog.test]
  rules: [{ backendRefs: [{ name: store, port: 80 }] }]
