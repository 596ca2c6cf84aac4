apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: invalid, port: 80, protocol: HTTP, hostname: a.example.com, allowedRoutes: {kinds: [{kind: InvalidRoute}]}}
  - {name: mixed, port: 80, protocol: HTTP, hostname: b.example.com, allowedRoutes: {kinds: [{kind: InvalidRoute}, {kind: HTTPRoute}]}}
  - {name: other-group, port: 80, protocol: HTTP, hostname: c.example.com, allowedRoutes: {kinds: [{group: example.com, kind: HTTPRoute}]}}
  - {name: of-another-protocol, port: 80, protocol: HTTP, hostname: d.example.com, allowedRoutes: {kinds: [{kind: TLSRoute}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: to-all}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: to-invalid}
spec:
  parentRefs: [{name: web, sectionName: invalid}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
