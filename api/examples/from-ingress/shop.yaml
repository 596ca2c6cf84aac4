# What an Ingress with common annotations of ingress-nginx becomes. In a cluster, also create the Secret and the Services.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: http, port: 8080, protocol: HTTP}
  - {name: https, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: shop-tls}]}}
---
# ssl-redirect
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: to-https}
spec:
  parentRefs: [{name: web, sectionName: http}]
  hostnames: [shop.test]
  rules:
  - filters: [{type: RequestRedirect, requestRedirect: {scheme: https, port: 8443, statusCode: 308}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop}
spec:
  parentRefs: [{name: web, sectionName: https}]
  hostnames: [shop.test]
  rules:
  # rewrite-target, enable-cors, proxy-read-timeout
  - matches: [{path: {value: /api}}]
    filters:
    - {type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}
    - {type: CORS, cors: {allowOrigins: ["https://app.test"]}}
    timeouts: {request: 1s}
    backendRefs: [{name: api, port: 80}]
  # use-regex
  - matches: [{path: {type: RegularExpression, value: "/items/[0-9]+"}}]
    backendRefs: [{name: catalogue, port: 80}]
  # proxy-body-size, affinity
  - name: default
    filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: small-body}}]
    sessionPersistence: {sessionName: route} # needs the experimental CRDs of v1.6; with v1.7, write {cookie: {name: route}}
    backendRefs: [{name: shop, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {name: small-body}
spec:
  bodyLimit: {maxSize: 1Ki}
