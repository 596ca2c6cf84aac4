apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - name: https
    port: 443
    protocol: HTTPS
    hostname: "*.example.com"
    tls:
      mode: Terminate
      certificateRefs: [{name: wildcard}, {group: "", kind: Secret, name: foo}]
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: foo, annotations: {test/certificate: "foo.example.com,FOO.example.org"}}
type: kubernetes.io/tls
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: wildcard, annotations: {test/certificate: "*.example.com"}}
type: kubernetes.io/tls
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web, sectionName: https}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
