# The Gateway may refer to the Secret. Its ListenerSets do not inherit this permission.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  allowedListeners: {namespaces: {from: All}}
  listeners:
  - {name: https, port: 443, protocol: HTTPS, hostname: a.test, tls: {certificateRefs: [{name: cert, namespace: team-c}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-a, name: forbidden}
spec:
  parentRef: {name: web}
  listeners:
  - {name: https, port: 443, protocol: HTTPS, hostname: b.test, tls: {certificateRefs: [{name: cert, namespace: team-c}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-b, name: permitted}
spec:
  parentRef: {name: web, namespace: team-a}
  listeners:
  - {name: https, port: 443, protocol: HTTPS, hostname: c.test, tls: {certificateRefs: [{name: cert, namespace: team-c}]}}
---
# cert-manager creates the Secret later, and needs the HTTP listener until then.
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-b, name: not-issued-yet}
spec:
  parentRef: {name: web, namespace: team-a}
  listeners:
  - {name: https, port: 443, protocol: HTTPS, hostname: d.test, tls: {certificateRefs: [{name: later}]}}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata: {namespace: team-c, name: cert, annotations: {test/certificate: "*.test"}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: team-c, name: certificates}
spec:
  from:
  - {group: gateway.networking.k8s.io, kind: Gateway, namespace: team-a}
  - {group: gateway.networking.k8s.io, kind: ListenerSet, namespace: team-b}
  to: [{group: "", kind: Secret}]
