# Set your own issuer and client. At the issuer, register the redirect URI http://ADDRESS:8080/oauth2/callback.
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: demo, name: wiki}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: wiki}]
  oidc:
    issuer: http://127.0.0.1:5556
    secretRef: {name: wiki-client}
    claimHeaders: [{claim: email, header: X-Email}]
    # With true, the backend also gets the access token.
    forwardAccessToken: false
---
apiVersion: v1
kind: Secret
metadata: {namespace: demo, name: wiki-client}
stringData:
  client-id: wiki
  client-secret: example-secret-of-wiki
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: wiki}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /wiki}}]
    backendRefs: [{name: app, port: 80}]
