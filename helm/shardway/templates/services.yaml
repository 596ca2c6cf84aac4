{{- /*
The operator's Services select the same pods, but some clusters refuse equal selectors in a namespace. The pods of each release have all these
labels, so an upgrade removes no endpoint.
*/ -}}
# Gives each replica a DNS name, for the other replicas and for shards. A shard tries one replica after the other.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "shardway.name" . }}-operator-peers
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # No replica is ready before the replicas have found each other.
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- include "shardway.operatorSelector" . | nindent 4 }}
  ports:
    - name: stream
      port: 7000
      targetPort: stream
    - name: peers
      port: 7001
      targetPort: peers
---
# The delta stream of the ready replicas.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "shardway.name" . }}-operator
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- include "shardway.operatorSelector" . | nindent 4 }}
    app.kubernetes.io/part-of: shardway
  ports:
    - name: stream
      port: 7000
      targetPort: stream
---
# Metrics, and the API for the command `shardway`.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "shardway.name" . }}-operator-admin
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- omit (include "shardway.operatorSelector" . | fromYaml) "app.kubernetes.io/name" | toYaml | nindent 4 }}
    app.kubernetes.io/part-of: shardway
  ports:
    - name: admin
      port: 7002
      targetPort: admin
---
# Shards find the addresses of all pools here, to keep routes away from them. It selects the main pool too, because a shard keeps the
# last addresses of a name that has none.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "shardway.name" . }}-pools
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway-shard
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    shardway.dev/shard-of: {{ .Values.pool.name }}
  ports:
    - name: admin
      port: 7002
      targetPort: admin
