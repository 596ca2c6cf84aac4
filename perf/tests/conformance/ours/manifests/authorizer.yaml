apiVersion: v1
kind: Service
metadata: {namespace: gateway-conformance-infra, name: authorizer}
spec:
  selector: {app: authorizer}
  ports: [{name: http, port: 8080}, {name: grpc, port: 9000}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: gateway-conformance-infra, name: authorizer}
spec:
  selector: {matchLabels: {app: authorizer}}
  template:
    metadata: {labels: {app: authorizer}}
    spec:
      containers: [{name: authorizer, image: "shardway.dev/conformance/authorizer:v1"}]
