{{- if .Values.monitoring.enabled }}
{{- $name := include "shardway.name" . }}
{{- $labels := include "shardway.labels" . | fromYaml | merge (dict "app.kubernetes.io/name" "shardway") }}
{{- $url := .Values.monitoring.runbookUrl | trimSuffix "/" }}
{{- $rules := .Files.Get "monitoring/rules.yaml" | trim | replace "runbook_url: runbooks" (printf "runbook_url: %s" $url) }}
{{- if .Capabilities.APIVersions.Has "monitoring.coreos.com/v1" }}
{{- $selected := merge (dict) .Values.monitoring.labels $labels }}
{{- $components := list "operator" "shard" "pools" }}
{{- if include "shardway.hasConsole" . }}{{ $components = append $components "console" }}{{ end }}
{{- range $component := $components }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-{{ $component }}
  namespace: {{ $.Release.Namespace | toYaml }}
  labels:
    {{- toYaml $selected | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include (printf "shardway.%sSelector" $component) $ | nindent 6 }}
  podMetricsEndpoints:
    - port: admin
      # The rules need several samples in 2 minutes.
      interval: 30s
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    {{- toYaml $selected | nindent 4 }}
spec:
  {{- $rules | nindent 2 }}
{{- else }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-rules
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    {{- toYaml $labels | nindent 4 }}
data:
  shardway-rules.yaml: |
    {{- $rules | nindent 4 }}
{{- end }}
{{- range $path, $_ := .Files.Glob "monitoring/grafana/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Release.Namespace | toYaml }}
  labels:
    {{- merge (dict) $.Values.monitoring.dashboardLabels $labels | toYaml | nindent 4 }}
data:
  shardway-{{ base $path }}: |
    {{- $.Files.Get $path | trim | nindent 4 }}
{{- end }}
{{- end }}
