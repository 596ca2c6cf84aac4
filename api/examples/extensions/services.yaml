# In a cluster, replace the annotations by selectors.
apiVersion: v1
kind: Service
metadata: {namespace: demo, name: app, annotations: {shardway.dev/endpoints: "127.0.3.1:9011,127.0.3.1:9012"}}
spec:
  ports: [{port: 80}]
---
apiVersion: v1
kind: Service
metadata: {namespace: demo, name: canary, annotations: {shardway.dev/endpoints: "127.0.3.1:9013"}}
spec:
  ports: [{port: 80}]
---
apiVersion: v1
kind: Service
metadata: {namespace: demo, name: authorizer, annotations: {shardway.dev/endpoints: "127.0.3.1:9014"}}
spec:
  ports: [{port: 80}]
