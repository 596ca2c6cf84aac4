# An HTTPRoute of Knative Serving while it changes to a new revision: filters can be empty, and a rule probes the new revision.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: hello-00001, annotations: {shardway.dev/endpoints: "127.0.0.1:9001"}}
spec: {ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {namespace: team-a, name: hello-00002, annotations: {shardway.dev/endpoints: "127.0.0.1:9001"}}
spec: {ports: [{port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: hello.team-a.example.com}
spec:
  parentRefs: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: team-a, name: web}]
  hostnames: [hello.team-a.example.com]
  rules:
  - matches:
    - path: {type: PathPrefix, value: /}
      headers: [{type: Exact, name: K-Network-Hash, value: override}]
    filters:
    - type: RequestHeaderModifier
      requestHeaderModifier: {set: [{name: K-Network-Hash, value: 3ed2b3}]}
    backendRefs:
    - group: ""
      kind: Service
      name: hello-00001
      port: 80
      weight: 100
      filters:
      - type: RequestHeaderModifier
        requestHeaderModifier:
          set: [{name: Knative-Serving-Namespace, value: team-a}, {name: Knative-Serving-Revision, value: hello-00001}]
    timeouts: {request: 0s}
  - matches: [{path: {type: PathPrefix, value: /}}]
    backendRefs:
    - group: ""
      kind: Service
      name: hello-00001
      port: 80
      weight: 100
      filters:
      - type: RequestHeaderModifier
        requestHeaderModifier: {}
    timeouts: {request: 0s}
  - matches:
    - path: {type: PathPrefix, value: /.well-known/knative/revision/team-a/hello-00002}
      headers: [{type: Exact, name: K-Network-Hash, value: override}]
    filters:
    - type: RequestHeaderModifier
      requestHeaderModifier: {set: [{name: K-Network-Hash, value: 3ed2b3}]}
    backendRefs: [{group: "", kind: Service, name: hello-00002, port: 80, weight: 100}]
