apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: granted-by-name, port: 443, protocol: HTTPS, hostname: a.example.com, tls: {certificateRefs: [{namespace: team-b, name: cert}]}}
  - {name: granted-all, port: 443, protocol: HTTPS, hostname: b.example.com, tls: {certificateRefs: [{namespace: team-c, name: cert}]}}
  - {name: other-name, port: 443, protocol: HTTPS, hostname: c.example.com, tls: {certificateRefs: [{namespace: team-b, name: other}]}}
  - {name: wrong-from-kind, port: 443, protocol: HTTPS, hostname: d.example.com, tls: {certificateRefs: [{namespace: team-d, name: cert}]}}
  - {name: grant-in-the-wrong-namespace, port: 443, protocol: HTTPS, hostname: e.example.com, tls: {certificateRefs: [{namespace: team-e, name: cert}]}}
  - {name: no-grant-and-no-secret, port: 443, protocol: HTTPS, hostname: f.example.com, tls: {certificateRefs: [{namespace: team-f, name: cert}]}}
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-b, name: cert, annotations: {test/certificate: a.example.com}}
type: kubernetes.io/tls
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-b, name: other, annotations: {test/certificate: c.example.com}}
type: kubernetes.io/tls
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: team-b, name: one-secret}
spec:
  from:
  - {group: gateway.networking.k8s.io, kind: Gateway, namespace: elsewhere}
  - {group: gateway.networking.k8s.io, kind: Gateway, namespace: team-a}
  to:
  - {group: "", kind: Service}
  - {group: "", kind: Secret, name: cert}
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-c, name: cert, annotations: {test/certificate: b.example.com}}
type: kubernetes.io/tls
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: team-c, name: all-secrets}
spec:
  from: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: team-a}]
  to: [{group: "", kind: Secret}]
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-d, name: cert, annotations: {test/certificate: d.example.com}}
type: kubernetes.io/tls
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: team-d, name: for-routes}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: team-a}]
  to: [{group: "", kind: Secret}]
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-e, name: cert, annotations: {test/certificate: e.example.com}}
type: kubernetes.io/tls
