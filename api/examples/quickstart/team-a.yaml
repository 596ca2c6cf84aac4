# Tenant team-a: a shop behind HTTP and HTTPS. One in five requests goes to the new version. A request with the header
# "x-canary: true" always does.
apiVersion: v1
kind: Namespace
metadata:
  name: team-a
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: web
  namespace: team-a
spec:
  gatewayClassName: shardway
  listeners:
  - name: http
    port: 80
    protocol: HTTP
  - name: https
    port: 443
    protocol: HTTPS
    hostname: "*.team-a.test"
    tls:
      certificateRefs:
      - name: team-a-tls
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: shop
  namespace: team-a
spec:
  parentRefs:
  - name: web
  hostnames:
  - shop.team-a.test
  rules:
  - matches:
    - headers:
      - name: x-canary
        value: "true"
    backendRefs:
    - name: shop-v2
      port: 80
  - backendRefs:
    - name: shop-v1
      port: 80
      weight: 80
    - name: shop-v2
      port: 80
      weight: 20
---
# Old paths: a redirect, and a rewrite for clients that do not follow one.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: moved
  namespace: team-a
spec:
  parentRefs:
  - name: web
    sectionName: http
  hostnames:
  - old.team-a.test
  rules:
  - matches:
    - path:
        value: /legacy
    filters:
    - type: URLRewrite
      urlRewrite:
        hostname: shop.team-a.test
        path:
          type: ReplacePrefixMatch
          replacePrefixMatch: /v1
    backendRefs:
    - name: shop-v1
      port: 80
  - filters:
    - type: RequestRedirect
      requestRedirect:
        hostname: shop.team-a.test
        statusCode: 301
---
# Endpoints in a cluster are the pods of the Deployments below. The annotation is for a folder of manifests without a cluster: it
# names the echo backends that `shardway up` starts.
apiVersion: v1
kind: Service
metadata:
  name: shop-v1
  namespace: team-a
  annotations:
    shardway.dev/endpoints: "127.0.3.1:9001,127.0.3.1:9002"
spec:
  selector:
    app: shop-v1
  ports:
  - port: 80
    targetPort: 3000
---
apiVersion: v1
kind: Service
metadata:
  name: shop-v2
  namespace: team-a
  annotations:
    shardway.dev/endpoints: "127.0.3.1:9003"
spec:
  selector:
    app: shop-v2
  ports:
  - port: 80
    targetPort: 3000
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-v1
  namespace: team-a
spec:
  replicas: 2
  selector:
    matchLabels:
      app: shop-v1
  template:
    metadata:
      labels:
        app: shop-v1
    spec:
      containers:
      - name: echo
        image: registry.k8s.io/gateway-api/echo-basic:v1.5.1
        env:
        - name: NAMESPACE
          value: team-a
        - name: SERVICE_NAME
          value: shop-v1
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        readinessProbe:
          httpGet:
            path: /health
            port: 3000
          periodSeconds: 2
          timeoutSeconds: 5
          failureThreshold: 5
        resources:
          requests:
            cpu: 50m
            memory: 32Mi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-v2
  namespace: team-a
spec:
  replicas: 1
  selector:
    matchLabels:
      app: shop-v2
  template:
    metadata:
      labels:
        app: shop-v2
    spec:
      containers:
      - name: echo
        image: registry.k8s.io/gateway-api/echo-basic:v1.5.1
        env:
        - name: NAMESPACE
          value: team-a
        - name: SERVICE_NAME
          value: shop-v2
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        readinessProbe:
          httpGet:
            path: /health
            port: 3000
          periodSeconds: 2
          timeoutSeconds: 5
          failureThreshold: 5
        resources:
          requests:
            cpu: 50m
            memory: 32Mi
