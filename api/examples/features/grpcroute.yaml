# One method, on the hostname of an HTTPRoute.
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {namespace: demo, name: orders}
spec:
  parentRefs: [{name: edge}]
  hostnames: [app.demo.test]
  rules:
  - matches:
    - method: {service: shop.Orders, method: Get}
    backendRefs: [{name: canary, port: 80}]
