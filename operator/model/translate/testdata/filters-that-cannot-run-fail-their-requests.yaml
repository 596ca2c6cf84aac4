apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: forbidden, port: 81, protocol: HTTP, filters: {requests: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {namespace: team-b, name: app, port: 80}}}]}}
  - {name: invalid, port: 82, protocol: HTTP, filters: {requests: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: app, port: 80}, forwardBody: {maxSize: 9999999}}}]}}
  - {name: missing, port: 83, protocol: HTTP, filters: {requests: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: gone}}]}}
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: team-a, name: dollar}
spec:
  pathRewrite: {pattern: (a), substitution: /$1}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web, sectionName: http}]
  rules:
  - filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: dollar}}]
  - filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: gone, port: 80}}}]
  - filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: app, port: 80}}}]
    sessionPersistence: {cookie: {path: "/; Domain=x"}}
  - backendRefs: [{name: app, port: 80, filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: app, port: 80}}}]}]
  - matches: [{path: {value: /staff}}, {path: {type: RegularExpression, value: "^/admin/v(1"}}]
    filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: app, port: 80}}}]
  - filters:
    - {type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: valid}}
    - {type: RequestRedirect, requestRedirect: {scheme: https}}
  - backendRefs: [{group: gateway.networking.x-k8s.io, kind: XBackend, namespace: team-b, name: app}]
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: team-a, name: valid}
spec:
  pathRewrite: {pattern: a, substitution: b}
