apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: sessions}
spec:
  parentRefs: [{name: edge}]
  rules:
  - name: cart
    matches: [{path: {value: /cart}}]
    sessionPersistence: {absoluteTimeout: 1h, cookie: {name: cart, lifetimeType: Permanent}}
    backendRefs: [{name: app, port: 80}, {name: canary, port: 80}]
  # The syntax of v1.6. A cluster accepts only the syntax of its CRDs.
  - name: game
    matches: [{path: {value: /game}}]
    sessionPersistence: {type: Header, sessionName: X-Session}
    backendRefs: [{name: app, port: 80}]
