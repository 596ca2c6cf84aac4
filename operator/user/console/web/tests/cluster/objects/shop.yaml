# The namespace of the users. Its Gateway accepts the routes of other namespaces, and one of its routes uses a Gateway of the platform.
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { namespace: shop, name: web }
spec:
  gatewayClassName: shardway
  listeners:
    - { name: http, protocol: HTTP, port: 80, allowedRoutes: { namespaces: { from: All } } }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { namespace: shop, name: cart }
spec:
  parentRefs: [{ name: web }, { namespace: platform, name: shared, sectionName: http }]
  hostnames: [cart.test]
  rules:
    - matches: [{ path: { value: /cart } }]
      backendRefs: [{ name: store, port: 80 }]
---
apiVersion: v1
kind: Service
metadata: { namespace: shop, name: store }
spec:
  selector: { app: store }
  ports: [{ port: 80, targetPort: 3000 }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { namespace: shop, name: store }
spec:
  selector: { matchLabels: { app: store } }
  template:
    metadata: { labels: { app: store } }
    spec:
      containers:
        - name: echo
          image: registry.k8s.io/gateway-api/echo-basic:v1.5.1
          env: [{ name: SERVICE_NAME, value: store }]
---
apiVersion: v1
kind: Namespace
metadata: { name: platform }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { namespace: platform, name: shared }
spec:
  gatewayClassName: shardway
  listeners:
    - { name: http, protocol: HTTP, port: 80, allowedRoutes: { namespaces: { from: All } } }
    - { name: zebra-listener, protocol: HTTP, port: 8080, hostname: zebra-listener.test }
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: { namespace: platform, name: zebra-addresses }
spec:
  targetRefs: [{ group: gateway.networking.k8s.io, kind: Gateway, name: shared }]
  clientIPs: { deny: [192.0.2.77/32] }
