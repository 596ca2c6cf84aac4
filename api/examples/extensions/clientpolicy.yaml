# The platform team enforces TLS 1.3 for all Gateways.
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: shardway-system, name: modern-tls}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: GatewayClass, name: shardway}]
  strategy: Overrides
  tls: {minVersion: "1.3"}
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: demo, name: behind-a-proxy}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  clientIP: {from: XForwardedFor, trustedHops: 1}
  paths: {mergeSlashes: true}
  limits: {headerSize: 4Ki}
  timeouts: {header: 10s, idle: 11m}
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: demo, name: behind-a-load-balancer}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: balanced}]
  disable: [clientIP]
  proxyProtocol: {mode: Required, trustedCIDRs: [127.0.0.0/8]}
