apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: gateway-conformance-infra, name: large-model}
spec:
  bodyMatch:
    contentTypes: [application/json]
    conditions: [{from: JSON, name: /model, value: large}]
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: gateway-conformance-infra, name: small-body}
spec:
  bodyLimit: {maxSize: 1Ki}
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: gateway-conformance-infra, name: no-robots}
spec:
  directResponse:
    body: {inline: "User-agent: *\nDisallow: /\n"}
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: gateway-conformance-infra, name: user-path}
spec:
  pathRewrite: {pattern: '^/u/([0-9]+)$', substitution: '/users/\1/profile'}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: filters}
spec:
  parentRefs: [{name: same-namespace}]
  rules:
  - matches: [{path: {value: /chat}}]
    backendRefs: [{name: infra-backend-v1, port: 8080}]
  - matches: [{path: {value: /chat}}]
    filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: large-model}}]
    backendRefs: [{name: infra-backend-v2, port: 8080}]
  - matches: [{path: {value: /comments}}]
    filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: small-body}}]
    backendRefs: [{name: infra-backend-v1, port: 8080}]
  - matches: [{path: {value: /robots.txt}}]
    filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: no-robots}}]
  - matches: [{path: {value: /u}}]
    filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: user-path}}]
    backendRefs: [{name: infra-backend-v1, port: 8080}]
