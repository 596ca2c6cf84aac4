{{- if .Values.podDisruptionBudget.enabled }}
# Keeps a majority of the replicas.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "shardway.name" . }}-operator
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # A replica that is not ready must not block the drain of its node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "shardway.operatorSelector" . | nindent 6 }}
---
# Only one shard drains at a time. The operator creates such a budget for each additional pool.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "shardway.name" . }}-shard
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway-shard
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "shardway.shardSelector" . | nindent 6 }}
{{- if and (include "shardway.hasConsole" .) (gt (int .Values.console.replicas) 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "shardway.name" . }}-console
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway-console
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "shardway.consoleSelector" . | nindent 6 }}
{{- end }}
{{- end }}
