# In a cluster, replace the annotations by selectors.
apiVersion: v1
kind: Service
metadata:
  namespace: demo
  name: app
  annotations: {shardway.dev/endpoints: "127.0.3.1:9001"}
spec:
  ports: [{port: 80}]
---
apiVersion: v1
kind: Service
metadata:
  namespace: demo
  name: canary
  annotations: {shardway.dev/endpoints: "127.0.3.1:9002"}
spec:
  ports: [{port: 80}]
---
apiVersion: v1
kind: Service
metadata:
  namespace: demo
  name: secure
  annotations: {shardway.dev/endpoints: "127.0.3.1:9003"}
spec:
  ports: [{port: 443, appProtocol: https}]
---
apiVersion: v1
kind: Service
metadata:
  namespace: demo
  name: dns
  annotations: {shardway.dev/endpoints: "127.0.3.1:9004"}
spec:
  ports: [{port: 53, protocol: UDP}]
