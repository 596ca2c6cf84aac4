# The operator creates the shards. The chart does not contain their StatefulSet, so that an upgrade keeps the scaled number.
apiVersion: shardway.dev/v1alpha1
kind: ShardPool
metadata:
  name: {{ .Values.pool.name }}
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: shardway-shard
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  shards: {{ .Values.pool.shards }}
  shardsPerGateway: {{ .Values.pool.shardsPerGateway }}
  {{- range $field := tuple "maxShardsPerGateway" "autoscaling" "service" "resources" "drain" "clientLimits" "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
  {{- with get $.Values.pool $field }}
  {{ $field }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  {{- with include "shardway.otlp" . | fromYaml }}
  telemetry:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with include "shardway.scrapeAnnotations" . }}
  podAnnotations:
    {{- . | nindent 4 }}
  {{- end }}
{{- if .Values.gatewayClass.create }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: {{ .Values.gatewayClass.name }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  controllerName: {{ .Values.gatewayClass.controllerName }}
  description: Gateways on shared proxies, each with its own address
  parametersRef:
    group: shardway.dev
    kind: ShardPool
    name: {{ .Values.pool.name }}
    namespace: {{ .Release.Namespace }}
{{- end }}
