apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-b, name: private}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: secret-project, port: 8443, protocol: HTTP, hostname: secret-project.test}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-b, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: open, port: 80, protocol: HTTP, hostname: "*.open.test", allowedRoutes: {namespaces: {from: All}}}
  - {name: secret-project, port: 8443, protocol: HTTP, hostname: secret-project.test}
  - name: secure
    port: 443
    protocol: HTTPS
    hostname: "*.open.test"
    tls: {certificateRefs: [{name: secret-name}]}
    allowedRoutes: {namespaces: {from: All}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-x, name: guesses-names}
spec:
  parentRefs: [{namespace: team-b, name: private, sectionName: zzz}, {namespace: team-b, name: web, sectionName: zzz}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-x, name: guesses-a-right-name}
spec:
  parentRefs: [{namespace: team-b, name: private, sectionName: secret-project}, {namespace: team-b, name: web, sectionName: secret-project}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-x, name: guesses-ports}
spec:
  parentRefs: [{namespace: team-b, name: private, port: 1}, {namespace: team-b, name: web, port: 8443}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-x, name: guesses-hosts}
spec:
  hostnames: [other.test]
  parentRefs:
  - {namespace: team-b, name: private}
  - {namespace: team-b, name: web}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-x, name: accepted}
spec: {parentRefs: [{namespace: team-b, name: web}]}
