apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: section}
spec:
  parentRefs: [{name: web, sectionName: no-such-listener}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: port}
spec:
  parentRefs: [{name: web, port: 81}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: section-with-another-port}
spec:
  parentRefs: [{name: web, sectionName: http, port: 81}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: one-of-two-sections}
spec:
  parentRefs: [{name: web, sectionName: no-such-listener}, {name: web, sectionName: http}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
