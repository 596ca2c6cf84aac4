# The backend of the downloads in `upgrade-shards`. The backends of the quickstart have no large responses.
apiVersion: v1
kind: Pod
metadata:
  name: downloads
  namespace: team-a
  labels:
    app: downloads
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: echo
    image: shardway/echo-backend:dev
    args: ["downloads=0.0.0.0:3000"]
---
apiVersion: v1
kind: Service
metadata:
  name: downloads
  namespace: team-a
spec:
  selector:
    app: downloads
  ports:
  - port: 3000
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: downloads
  namespace: team-a
spec:
  parentRefs:
  - name: web
    sectionName: http
  hostnames: [downloads.team-a.test]
  rules:
  - backendRefs:
    - name: downloads
      port: 3000
