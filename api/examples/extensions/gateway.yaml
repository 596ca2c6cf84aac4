apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: demo, name: edge}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: http, port: 8080, protocol: HTTP}
  - {name: balanced, port: 8081, protocol: HTTP}
  - {name: https, port: 8443, hostname: "*.demo.test", protocol: HTTPS, tls: {certificateRefs: [{name: demo-tls}]}}
  # The filters run in order, before a route is matched.
  - name: staff
    port: 8082
    protocol: HTTP
    filters:
      requests:
      - type: ExternalAuth
        externalAuth:
          protocol: HTTP
          backendRef: {name: authorizer, port: 80}
          http: {path: /authorize, allowedResponseHeaders: [X-User]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: app}
spec:
  parentRefs: [{name: edge}]
  rules:
  - backendRefs: [{name: app, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: tester}
spec:
  parentRefs: [{name: edge, sectionName: staff}]
  rules:
  - matches: [{headers: [{name: X-User, value: tester}]}]
    backendRefs: [{name: canary, port: 80}]
