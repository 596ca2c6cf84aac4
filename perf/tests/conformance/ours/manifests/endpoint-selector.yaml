apiVersion: gateway.networking.x-k8s.io/v1alpha1
kind: XBackend
metadata: {namespace: gateway-conformance-infra, name: selected}
spec:
  type: EndpointSelector
  endpointSelector: {matchLabels: {app: infra-backend-v1}}
  port: {number: 3000}
  sessionPersistence: {cookie: {}}
---
apiVersion: gateway.networking.x-k8s.io/v1alpha1
kind: XBackend
metadata: {namespace: gateway-conformance-infra, name: mutual}
spec:
  type: EndpointSelector
  endpointSelector: {matchLabels: {app: mutual}}
  port: {number: 8443}
  tls:
    mode: ClientAndServer
    clientCertificateRef: {name: tls-checks-client-certificate}
    validation:
      hostname: abc.example.com
      caCertificateRefs: [{group: "", kind: ConfigMap, name: tls-checks-ca-certificate}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: selected}
spec:
  parentRefs: [{name: same-namespace}]
  rules:
  - backendRefs: [{group: gateway.networking.x-k8s.io, kind: XBackend, name: selected}]
  - matches: [{path: {value: /mutual}}]
    backendRefs: [{group: gateway.networking.x-k8s.io, kind: XBackend, name: mutual}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: gateway-conformance-infra, name: mutual}
spec:
  selector: {matchLabels: {app: mutual}}
  template:
    metadata: {labels: {app: mutual}}
    spec:
      volumes:
      - {name: tls, projected: {sources: [{secret: {name: tls-checks-certificate}}, {configMap: {name: tls-checks-ca-certificate}}]}}
      containers:
      - name: echo
        image: registry.k8s.io/gateway-api/echo-basic:v1.5.1
        volumeMounts: [{name: tls, mountPath: /tls}]
        env:
        - {name: TLS_SERVER_CERT, value: /tls/tls.crt}
        - {name: TLS_SERVER_PRIVKEY, value: /tls/tls.key}
        - {name: TLS_CLIENT_CACERTS, value: /tls/ca.crt}
