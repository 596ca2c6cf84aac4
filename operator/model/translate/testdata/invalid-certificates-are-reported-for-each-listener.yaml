apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: missing, port: 443, protocol: HTTPS, hostname: a.example.com, tls: {certificateRefs: [{name: no-such-secret}]}}
  - {name: kind, port: 443, protocol: HTTPS, hostname: b.example.com, tls: {certificateRefs: [{kind: ConfigMap, name: good}]}}
  - {name: group, port: 443, protocol: HTTPS, hostname: c.example.com, tls: {certificateRefs: [{group: example.com, kind: Secret, name: good}]}}
  - {name: malformed, port: 443, protocol: HTTPS, hostname: d.example.com, tls: {certificateRefs: [{name: malformed}]}}
  - {name: no-key, port: 443, protocol: HTTPS, hostname: e.example.com, tls: {certificateRefs: [{name: no-key}]}}
  - {name: swapped, port: 443, protocol: HTTPS, hostname: f.example.com, tls: {certificateRefs: [{name: swapped}]}}
  - {name: type, port: 443, protocol: HTTPS, hostname: g.example.com, tls: {certificateRefs: [{name: opaque}]}}
  - {name: one-of-two, port: 443, protocol: HTTPS, hostname: h.example.com, tls: {certificateRefs: [{name: no-such-secret}, {name: good}]}}
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: good, annotations: {test/certificate: h.example.com}}
type: kubernetes.io/tls
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: malformed}
type: kubernetes.io/tls
stringData: {tls.crt: "not a certificate", tls.key: "not a key"}
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: no-key, annotations: {test/certificate: e.example.com, test/without-key: "true"}}
type: kubernetes.io/tls
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: swapped, annotations: {test/certificate: f.example.com, test/swapped-key: "true"}}
type: kubernetes.io/tls
---
apiVersion: v1
kind: Secret
metadata: {namespace: team-a, name: opaque, annotations: {test/certificate: g.example.com}}
type: Opaque
