# Without a cluster there are no pods, so the annotation lists the endpoints.
apiVersion: gateway.networking.x-k8s.io/v1alpha1
kind: XBackend
metadata: {namespace: demo, name: search, annotations: {shardway.dev/endpoints: "127.0.3.1:9015,127.0.3.1:9016"}}
spec:
  type: EndpointSelector
  endpointSelector: {matchLabels: {app: search}}
  port: {number: 8080}
  sessionPersistence: {cookie: {name: search}}
---
apiVersion: gateway.networking.x-k8s.io/v1alpha1
kind: XBackend
metadata: {namespace: demo, name: payments}
spec:
  type: ExternalHostname
  externalHostname: {hostname: payments.example.com}
  port: {number: 443}
  tls:
    mode: ServerOnly
    validation:
      hostname: payments.example.com
      caCertificateRefs: [{group: certificates.k8s.io, kind: ClusterTrustBundle, name: partners}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: demo, name: backends}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /search}}]
    backendRefs: [{group: gateway.networking.x-k8s.io, kind: XBackend, name: search}]
  - matches: [{path: {value: /pay}}]
    backendRefs: [{group: gateway.networking.x-k8s.io, kind: XBackend, name: payments}]
