# The route of an application that KEDA's HTTP add-on scales: it refers to the interceptor in the namespace of the add-on.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: keda, name: keda-add-ons-http-interceptor-proxy, annotations: {shardway.dev/endpoints: "127.0.0.1:9001"}}
spec: {ports: [{port: 8080}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: keda, name: interceptor}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: team-a}]
  to: [{group: "", kind: Service, name: keda-add-ons-http-interceptor-proxy}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web}]
  hostnames: [app.test]
  rules:
  - backendRefs: [{namespace: keda, name: keda-add-ons-http-interceptor-proxy, port: 8080}]
