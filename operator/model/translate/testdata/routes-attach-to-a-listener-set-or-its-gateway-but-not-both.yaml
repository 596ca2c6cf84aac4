apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  allowedListeners: {namespaces: {from: All}}
  listeners: [{name: http, port: 80, protocol: HTTP, hostname: gateway.test}]
---
# `Same` is the namespace of the ListenerSet, not of the Gateway.
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-b, name: more}
spec:
  parentRef: {name: web, namespace: team-a}
  listeners:
  - {name: http, port: 80, protocol: HTTP, hostname: one.test}
  - {name: second, port: 80, protocol: HTTP, hostname: two.test}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-b, name: of-the-set}
spec:
  parentRefs: [{kind: ListenerSet, name: more}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-b, name: of-one-listener}
spec:
  parentRefs: [{kind: ListenerSet, name: more, sectionName: second}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: of-the-gateway}
spec:
  parentRefs:
  - {name: web, sectionName: http}
  - {name: web, sectionName: second}
  - {kind: ListenerSet, name: more, namespace: team-b}
