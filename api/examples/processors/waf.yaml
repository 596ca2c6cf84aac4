# The firewall, and the permission for the platform's policy to call it.
apiVersion: v1
kind: Namespace
metadata: {name: waf}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: waf, name: waf}
spec:
  replicas: 2
  selector: {matchLabels: {app: waf}}
  template:
    metadata: {labels: {app: waf}}
    spec:
      automountServiceAccountToken: false
      containers:
      - name: waf
        image: shardway/waf:example
        args: [-listen, ":9002"]
        readinessProbe: {tcpSocket: {port: 9002}, periodSeconds: 2}
        # Shards need a moment to learn that the pod is leaving.
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {memory: 1Gi}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          runAsNonRoot: true
          runAsUser: 65532
          readOnlyRootFilesystem: true
          seccompProfile: {type: RuntimeDefault}
        # Coraza keeps uploaded files there.
        volumeMounts: [{name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata:
  namespace: waf
  name: waf
  # Only `shardway up` reads this annotation.
  annotations: {shardway.dev/endpoints: "127.0.0.1:9002"}
spec:
  selector: {app: waf}
  ports: [{name: grpc, port: 9002}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: waf, name: platform-policies}
spec:
  from: [{group: shardway.dev, kind: SecurityPolicy, namespace: shardway-system}]
  to: [{group: "", kind: Service, name: waf}]
