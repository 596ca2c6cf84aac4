apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web}]
  rules:
  - matches:
    - path: {type: Exact, value: /%7Euser/caf%c3%a9}
    - path: {type: PathPrefix, value: /%61dmin/}
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /rewritten}}]
    filters:
    - type: URLRewrite
      urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /%7Ea/b/}}
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /moved}}]
    filters:
    - type: RequestRedirect
      requestRedirect: {path: {type: ReplaceFullPath, replaceFullPath: "/new?from=old"}}
  - matches: [{path: {value: /back%5cslash}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {value: /spaced}}]
    filters:
    - type: URLRewrite
      urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: "/a b"}}
    backendRefs: [{name: app, port: 80}]
