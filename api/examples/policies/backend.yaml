# Nothing needs to change in the route: the policy applies to each Gateway that uses the Service.
apiVersion: shardway.dev/v1alpha1
kind: BackendPolicy
metadata: {namespace: demo, name: cache}
spec:
  targetRefs: [{group: "", kind: Service, name: cache}]
  connectTimeout: 2s
  loadBalancing: {type: Hash, by: {type: Header, name: X-User}}
  limits: {requests: 100, queue: 50}
  healthCheck: {type: HTTP, path: /healthz}
---
apiVersion: v1
kind: Service
metadata: {namespace: demo, name: cache, annotations: {shardway.dev/endpoints: "127.0.3.1:9007,127.0.3.1:9008"}}
spec:
  ports: [{port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: cache}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /cache}}]
    backendRefs: [{name: cache, port: 80}]
