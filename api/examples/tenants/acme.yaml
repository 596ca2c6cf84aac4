# A Gateway with its own address.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: shop
  namespace: acme
spec:
  gatewayClassName: shardway
  listeners:
  - {name: http, protocol: HTTP, port: 80, hostname: shop.acme.test}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: shop
  namespace: acme
spec:
  parentRefs: [{name: shop}]
  rules:
  - backendRefs: [{name: shop, port: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: shop
  namespace: acme
  annotations:
    shardway.dev/endpoints: "127.0.3.1:9001" # only for `cargo xtask up`
spec:
  selector: {app: shop}
  ports: [{port: 80, targetPort: 3000}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
  namespace: acme
spec:
  replicas: 1
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      containers:
      - name: echo
        image: registry.k8s.io/gateway-api/echo-basic:v1.5.1
        env: [{name: SERVICE_NAME, value: shop}]
        readinessProbe:
          httpGet: {path: /health, port: 3000}
          periodSeconds: 1
          timeoutSeconds: 5
          failureThreshold: 10
---
# A preview environment: preview.acme.gateways.test on the shared address. It has no pod until the first request.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: preview
  namespace: acme
spec:
  gatewayClassName: shardway-shared
  listeners:
  - {name: http, protocol: HTTP, port: 80}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: preview
  namespace: acme
spec:
  parentRefs: [{name: preview}]
  rules:
  - backendRefs: [{name: preview, port: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: preview
  namespace: acme
  annotations:
    shardway.dev/wake: deployment/preview
    shardway.dev/wake-idle: 15m
    shardway.dev/endpoints: "127.0.3.1:9002" # only for `cargo xtask up`
spec:
  selector: {app: preview}
  ports: [{port: 80, targetPort: 3000}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: preview
  namespace: acme
  annotations:
    shardway.dev/may-sleep: "true"
spec:
  replicas: 0
  selector:
    matchLabels: {app: preview}
  template:
    metadata:
      labels: {app: preview}
    spec:
      containers:
      - name: echo
        image: registry.k8s.io/gateway-api/echo-basic:v1.5.1
        env: [{name: SERVICE_NAME, value: preview}]
        readinessProbe:
          httpGet: {path: /health, port: 3000}
          periodSeconds: 1
          timeoutSeconds: 5
          failureThreshold: 10
