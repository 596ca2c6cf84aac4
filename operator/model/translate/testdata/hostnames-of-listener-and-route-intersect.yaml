apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: exact, port: 80, protocol: HTTP, hostname: very.specific.com}
  - {name: wildcard, port: 80, protocol: HTTP, hostname: "*.wildcard.io"}
  - {name: all, port: 8080, protocol: HTTP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: exact-in-exact}
spec:
  parentRefs: [{name: web, port: 80}]
  hostnames: [non.matching.com, "*.nonmatchingwildcard.io", very.specific.com]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: exact-in-wildcard}
spec:
  parentRefs: [{name: web, port: 80}]
  hostnames: [non.matching.com, wildcard.io, foo.wildcard.io, foo.bar.wildcard.io]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: wildcard-over-exact}
spec:
  parentRefs: [{name: web, port: 80}]
  hostnames: ["*.specific.com", "*.com"]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: wildcard-in-wildcard}
spec:
  parentRefs: [{name: web, port: 80}]
  hostnames: ["*.wildcard.io", "*.deeper.wildcard.io", "*.io"]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: no-hostname}
spec:
  parentRefs: [{name: web}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: nothing-in-common}
spec:
  parentRefs: [{name: web, port: 80}]
  hostnames: [specific.but.wrong.com, wildcard.io]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: with-all}
spec:
  parentRefs: [{name: web, sectionName: all}]
  hostnames: [first.com, "*.second.com"]
