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
  - {name: granted, backendRefs: [{namespace: team-b, name: app, port: 80}]}
  - {name: other-name, backendRefs: [{namespace: team-b, name: other, port: 80}]}
  - {name: granted-to-another-kind, backendRefs: [{namespace: team-c, name: app, port: 80}]}
  - {name: granted-to-another-namespace, backendRefs: [{namespace: team-d, name: app, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: team-b, name: app-only}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: team-a}]
  to: [{group: "", kind: Service, name: app}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: team-c, name: for-gateways}
spec:
  from: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: team-a}]
  to: [{group: "", kind: Service}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: team-d, name: for-team-z}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: team-z}]
  to: [{group: "", kind: Service}]
