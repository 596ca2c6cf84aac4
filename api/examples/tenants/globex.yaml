# api.globex.gateways.test on the shared address.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: api
  namespace: globex
spec:
  gatewayClassName: shardway-shared
  listeners:
  - {name: http, protocol: HTTP, port: 80}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: api
  namespace: globex
spec:
  parentRefs: [{name: api}]
  rules:
  - backendRefs: [{name: api, port: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: api
  namespace: globex
  annotations:
    shardway.dev/endpoints: "127.0.3.1:9003" # only for `cargo xtask up`
spec:
  selector: {app: api}
  ports: [{port: 80, targetPort: 3000}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
  namespace: globex
spec:
  replicas: 1
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      containers:
      - name: echo
        image: registry.k8s.io/gateway-api/echo-basic:v1.5.1
        env: [{name: SERVICE_NAME, value: api}]
        readinessProbe:
          httpGet: {path: /health, port: 3000}
          periodSeconds: 1
          timeoutSeconds: 5
          failureThreshold: 10
