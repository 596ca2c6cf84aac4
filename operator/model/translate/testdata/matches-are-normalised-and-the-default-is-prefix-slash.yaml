apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: app}
spec:
  parentRefs: [{name: web}]
  rules:
  - backendRefs: [{name: app, port: 80}]
  - name: paths
    matches:
    - path: {type: Exact, value: /exact/}
    - path: {type: PathPrefix, value: /prefix/}
    - path: {type: PathPrefix, value: /}
    - path: {value: /default-type}
    - method: GET
    backendRefs: [{name: app, port: 80}]
  - name: values
    matches:
    - headers:
      - {name: Version, value: two}
      - {name: version, value: ignored}
      - {name: color, type: Exact, value: Blue}
      queryParams:
      - {name: Animal, value: whale}
      - {name: animal, value: dolphin}
      method: POST
    backendRefs: [{name: app, port: 80}]
