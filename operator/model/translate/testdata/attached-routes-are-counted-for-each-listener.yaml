apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: foo, port: 80, protocol: HTTP, hostname: foo.example.com}
  - {name: bar, port: 80, protocol: HTTP, hostname: bar.example.com}
  - {name: unattached, port: 8080, protocol: HTTP, hostname: none.example.com}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: both}
spec: {parentRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: twice-the-same}
spec:
  parentRefs: [{name: web, sectionName: foo}, {name: web, sectionName: bar}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: of-foo}
spec:
  parentRefs: [{name: web}]
  hostnames: [foo.example.com]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: unresolved-still-counts}
spec:
  parentRefs: [{name: web, sectionName: foo}]
  rules: [{backendRefs: [{name: no-such-service, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: not-accepted}
spec:
  parentRefs: [{name: web, sectionName: foo}]
  hostnames: [not-accepted.test.com]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: not-accepted-for-its-rules}
spec:
  parentRefs: [{name: web, sectionName: foo}]
  rules: [{matches: [{path: {type: RegularExpression, value: "/a("}}]}]
