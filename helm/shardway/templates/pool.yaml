{{- $shards := .Values.pool.shards }}
{{- /* Helm 4 refuses to change a field that `kubectl scale` has set. So the chart repeats that number until its own value changes.
Helm 3 keeps it anyway, and would undo it in a rollback if it were repeated. */}}
{{- if and $shards .Release.IsUpgrade (.Capabilities.APIVersions.Has "shardway.dev/v1alpha1/ShardPool") }}
{{- with lookup "shardway.dev/v1alpha1" "ShardPool" .Release.Namespace .Values.pool.name }}
{{- $before := dig "annotations" "shardway.dev/chart-shards" "" .metadata }}
{{- $isScaled := false }}
{{- $isHelm4 := false }}
{{- range .metadata.managedFields }}
{{- $isScaled = or $isScaled (eq (.subresource | default "") "scale") }}
{{- $isHelm4 = or $isHelm4 (and (eq .manager "helm") (eq .operation "Apply")) }}
{{- end }}
{{- if and $isHelm4 (or (eq $before (toString $shards)) (and (not $before) $isScaled)) }}{{ $shards = .spec.shards }}{{ end }}
{{- end }}
{{- end -}}
# The operator creates the shards. The chart does not contain their StatefulSet, so that an upgrade keeps the scaled number.
apiVersion: shardway.dev/v1alpha1
kind: ShardPool
metadata:
  name: {{ .Values.pool.name }}
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway-shard
    {{- include "shardway.labels" . | nindent 4 }}
  {{- with .Values.pool.shards }}
  annotations:
    shardway.dev/chart-shards: {{ . | quote }}
  {{- end }}
spec:
  {{- with $shards }}
  shards: {{ . }}
  {{- end }}
  shardsPerGateway: {{ .Values.pool.shardsPerGateway }}
  {{- range $field := tuple "maxShardsPerGateway" "autoscaling" "service" "resources" "workers" "loadBalancerDelaySeconds" "staleEndpointsWaitSeconds" "http3" "externalAuthHeaders" "formatLevel" "rollout" "drain" "clientLimits" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" "priorityClassName" "podLabels" }}
  {{- with get $.Values.pool $field }}
  {{ $field }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  {{- with include "shardway.otlp" . | fromYaml }}
  telemetry:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with merge (dict) (.Values.pool.podAnnotations | default dict) (include "shardway.scrapeAnnotations" . | fromYaml) }}
  podAnnotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if or .Values.pool.securityContext (include "shardway.isOpenShift" .) }}
  securityContext:
    {{- .Values.pool.securityContext | default dict | toYaml | nindent 4 }}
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
    namespace: {{ .Release.Namespace | toYaml }}
{{- end }}
