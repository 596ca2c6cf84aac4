apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: gateway-conformance-infra, name: both}
spec:
  gatewayClassName: "{GATEWAY_CLASS_NAME}"
  addresses: [{routability: Cluster}, {routability: testing.x-k8s.io/sentinel}]
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: gateway-conformance-infra, name: partial}
spec:
  gatewayClassName: "{GATEWAY_CLASS_NAME}"
  addresses: [{routability: Cluster}, {routability: example.com/unknown}]
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: gateway-conformance-infra, name: unsatisfiable}
spec:
  gatewayClassName: "{GATEWAY_CLASS_NAME}"
  addresses: [{routability: testing.x-k8s.io/unknown}]
  listeners: [{name: http, port: 80, protocol: HTTP}]
