# cert-manager proves the ownership of a hostname with a route for one path, next to a redirect of all paths to HTTPS.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: cm-acme-http-solver-x7k2p, annotations: {shardway.dev/endpoints: "127.0.0.1:9001"}}
spec: {ports: [{port: 8089}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: to-https}
spec:
  parentRefs: [{name: web, sectionName: http}]
  rules:
  - filters:
    - type: RequestRedirect
      requestRedirect: {scheme: https, statusCode: 301}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: cm-acme-http-solver-9fbtd}
spec:
  parentRefs: [{name: web}]
  hostnames: [shop.test]
  rules:
  - matches: [{path: {type: Exact, value: /.well-known/acme-challenge/evaGxfADs6pSRb2LAv9IZf17Dt3juxGJ-PCt92wr-oA}}]
    backendRefs: [{group: "", kind: Service, name: cm-acme-http-solver-x7k2p, port: 8089, weight: 1}]
