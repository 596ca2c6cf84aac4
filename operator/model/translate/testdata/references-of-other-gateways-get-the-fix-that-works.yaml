apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  tls:
    frontend:
      default: {}
      perPort:
      - {port: 8443, tls: {validation: {caCertificateRefs: [{group: core, kind: ConfigMap, name: clients}]}}}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: https, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{group: core, kind: Secret, name: site}]}}
  - {name: tls, port: 443, protocol: TLS, tls: {mode: Passthrough}, allowedRoutes: {kinds: [{kind: TCPRoute}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web, sectionName: http}]
  rules: [{backendRefs: [{group: core, kind: Service, name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web, sectionName: tls}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
