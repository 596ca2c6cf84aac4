apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: shardway-system, name: enforced}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: GatewayClass, name: shardway}]
  strategy: Overrides
  limits: {headers: 50}
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: team-a, name: own}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: Gateway, name: web}
  - {group: gateway.networking.k8s.io, kind: Gateway, name: web, sectionName: gone}
  - {group: gateway.networking.k8s.io, kind: Gateway, name: gone}
  - {group: gateway.networking.k8s.io, kind: GatewayClass, name: shardway}
  limits: {headers: 200}
  paths: {encodedSlash: Reject}
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: team-a, name: partly-invalid}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}]
  timeouts: {idle: 2h}
  proxyProtocol: {mode: Required, trustedCIDRs: [10.0.0.0/8, 10.0.0.0/33]}
