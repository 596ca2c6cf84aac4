{{/* Prefix of the names of all objects. */}}
{{- define "shardway.name" -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{/* Prefix of the names of cluster-scoped objects. Releases in different namespaces can have the same name. */}}
{{- define "shardway.clusterName" -}}
{{- printf "%s-%s" .Release.Namespace (include "shardway.name" .) -}}
{{- end -}}

{{/* Labels that select the operator's pods. They must not change, because the selector of a StatefulSet is immutable. */}}
{{- define "shardway.operatorSelector" -}}
app.kubernetes.io/name: shardway
app.kubernetes.io/component: operator
app.kubernetes.io/instance: {{ include "shardway.name" . }}
{{- end -}}

{{/* Labels that select the pods of the shards, which the operator creates. */}}
{{- define "shardway.shardSelector" -}}
app.kubernetes.io/name: shardway-shard
shardway.dev/pool: {{ .Values.pool.name }}
{{- end -}}

{{/* Labels of every object. */}}
{{- define "shardway.labels" -}}
app.kubernetes.io/instance: {{ include "shardway.name" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
app.kubernetes.io/part-of: shardway
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- end -}}

{{- define "shardway.operatorImage" -}}
{{ .Values.image.operator.repository }}:{{ .Values.image.operator.tag | default .Chart.AppVersion }}
{{- end -}}

{{- define "shardway.shardImage" -}}
{{ .Values.image.shardProxy.repository }}:{{ .Values.image.shardProxy.tag | default .Chart.AppVersion }}
{{- end -}}

{{/* Permissions for the objects in watched namespaces. */}}
{{- define "shardway.namespacedRules" -}}
{{ include "shardway.gatewayApiRules" . }}
- apiGroups: [gateway.networking.x-k8s.io]
  resources: [xbackends, xbackendtrafficpolicies, xtelemetrypolicies]
  verbs: [get, list, watch]
- apiGroups: [gateway.networking.x-k8s.io]
  resources: [xbackends/status, xbackendtrafficpolicies/status, xtelemetrypolicies/status]
  verbs: [get, update, patch]
- apiGroups: [shardway.dev]
  resources: [clientpolicies, routefilters]
  verbs: [get, list, watch]
- apiGroups: [shardway.dev]
  resources: [clientpolicies/status]
  verbs: [get, update, patch]
# To set a Gateway as the owner of an object. Required if the cluster uses OwnerReferencesPermissionEnforcement.
- apiGroups: [gateway.networking.k8s.io]
  resources: [gateways/finalizers]
  verbs: [update]
# To read backends, and to write a Service with EndpointSlices for each Gateway.
- apiGroups: [""]
  resources: [services]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [get, list, watch, create, update, patch, delete]
# To write EndpointSlices with any address. Some distributions, for example OpenShift, require this permission.
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices/restricted]
  verbs: [create]
# The operator reads only those that other objects refer to, by name. Of the others, it watches the metadata: of ConfigMaps, and of
# Secrets of type kubernetes.io/tls.
- apiGroups: [""]
  resources: [secrets, configmaps]
  verbs: [get, list, watch]
- apiGroups: ["", events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- if .Values.wake.enabled }}
# To scale the workloads behind Services with the annotation shardway.dev/wake.
- apiGroups: [apps]
  resources: [deployments, statefulsets]
  verbs: [get]
- apiGroups: [apps]
  resources: [deployments/scale, statefulsets/scale]
  verbs: [patch]
{{- end }}
{{- end -}}

{{/* Annotations of pods for a Prometheus without the Prometheus Operator. */}}
{{- define "shardway.scrapeAnnotations" -}}
{{- if and .Values.monitoring.enabled (not (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1")) -}}
prometheus.io/scrape: "true"
prometheus.io/port: "7002"
{{- end -}}
{{- end -}}

{{/* monitoring.otlp with its defaults. */}}
{{- define "shardway.otlp" -}}
{{- $otlp := deepCopy .Values.monitoring.otlp -}}
{{- if and $otlp.endpoint (not (hasKey $otlp "metrics")) -}}
{{- $_ := set $otlp "metrics" (not .Values.monitoring.enabled) -}}
{{- end -}}
{{- /* With --set, a fraction is a string. */ -}}
{{- with $otlp.tracePercent }}{{ $_ := set $otlp "tracePercent" (float64 .) }}{{ end -}}
{{- toYaml $otlp -}}
{{- end -}}
