apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: gateway-conformance-infra, name: filtered}
spec:
  gatewayClassName: "{GATEWAY_CLASS_NAME}"
  listeners:
  - name: http
    port: 80
    protocol: HTTP
    filters:
      requests:
      - type: ExternalAuth
        externalAuth: {protocol: GRPC, backendRef: {name: authorizer, port: 9000}, grpc: {}, forwardBody: {maxSize: 8}}
  - name: unresolved
    port: 80
    protocol: HTTP
    hostname: unresolved.example.com
    filters:
      requests: [{type: ExtensionRef, extensionRef: {group: example.com, kind: Unknown, name: unknown}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: gateway-conformance-infra, name: filtered}
spec:
  parentRefs: [{name: filtered}]
  rules:
  - matches: [{headers: [{name: X-User, value: tester}]}]
    backendRefs: [{name: infra-backend-v2, port: 8080}]
