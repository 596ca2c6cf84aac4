# One Gateway for each mode of a load balancer, with the settings of the installation guide, and a backend on each node.
apiVersion: v1
kind: Namespace
metadata: {name: team-a}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web, namespace: team-a}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: local, namespace: team-a}
data:
  service: |
    externalTrafficPolicy: Local
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: local, namespace: team-a}
spec:
  gatewayClassName: shardway
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: local}}
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: pods, namespace: team-a}
data:
  service: |
    allocateNodePorts: false
    annotations: {service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: pods, namespace: team-a}
spec:
  gatewayClassName: shardway
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: pods}}
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: team-a}
spec:
  parentRefs: [{name: web}, {name: local}, {name: pods}]
  hostnames: [shop.team-a.test]
  rules: [{backendRefs: [{name: shop-v1, port: 80}]}]
---
apiVersion: v1
kind: Service
metadata: {name: shop-v1, namespace: team-a}
spec:
  selector: {app: shop}
  ports: [{port: 80, targetPort: 3000}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop, namespace: team-a}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: shop}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: team-a}
spec:
  replicas: 3
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: shop}}}
      containers:
      - name: echo
        image: registry.k8s.io/gateway-api/echo-basic:v1.5.1
        env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        readinessProbe: {httpGet: {path: /health, port: 3000}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 5}
