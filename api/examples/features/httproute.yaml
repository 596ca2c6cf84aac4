# A regular expression, CORS, a mirror, retries and a timeout. WebSocket needs no setting.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: app}
spec:
  parentRefs: [{name: edge}]
  hostnames: [app.demo.test]
  rules:
  - matches:
    - path: {type: RegularExpression, value: "/orders/[0-9]+"}
    filters:
    - type: CORS
      cors: {allowOrigins: ["https://*.demo.test"]}
    backendRefs: [{name: canary, port: 80}]
  - filters:
    - type: RequestMirror
      requestMirror: {backendRef: {name: canary, port: 80}, percent: 10}
    retry: {codes: [503], attempts: 2, backoff: 50ms}
    timeouts: {request: 5s}
    backendRefs: [{name: app, port: 80}]
