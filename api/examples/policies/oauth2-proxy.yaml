# Start oauth2-proxy with --set-xauthrequest, --whitelist-domain=ADDRESS:8080 and --redirect-url=http://ADDRESS:8080/oauth2/callback.
# Without TLS, it also needs --cookie-secure=false.
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: reports}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: reports}]
  extAuth:
    backendRef: {name: oauth2-proxy, port: 80}
    path: /oauth2/auth
    signInURL: /oauth2/start?rd={url}
    allowedResponseHeaders: [X-Auth-Request-Email]
---
apiVersion: v1
kind: Service
metadata: {namespace: demo, name: oauth2-proxy, annotations: {shardway.dev/endpoints: "127.0.0.1:4180"}}
spec:
  ports: [{port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: reports}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /reports}}]
    backendRefs: [{name: app, port: 80}]
---
# The pages of the login have no policy.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: oauth2}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /oauth2}}]
    backendRefs: [{name: oauth2-proxy, port: 80}]
