apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: valid}
spec:
  parentRefs: [{name: web}]
  rules:
  - matches:
    - path: {type: RegularExpression, value: "/users/[0-9]+(/.*)?"}
      headers:
      - {type: RegularExpression, name: X-Version, value: "v[2-9]"}
      - {name: X-Canary, value: "yes"}
      queryParams: [{type: RegularExpression, name: lang, value: "de|fr"}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: invalid}
spec:
  parentRefs: [{name: web}]
  rules:
  - matches: [{path: {value: /served}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {type: RegularExpression, value: "/a("}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{path: {type: RegularExpression, value: "users/.*"}}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{headers: [{type: RegularExpression, name: x-one, value: "[a&&b]"}]}]
    backendRefs: [{name: app, port: 80}]
  - matches: [{queryParams: [{type: RegularExpression, name: one, value: "(a{1000}){1000}"}]}]
    backendRefs: [{name: app, port: 80}]
