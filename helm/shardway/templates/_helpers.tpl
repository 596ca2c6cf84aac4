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
app.kubernetes.io/instance: {{ include "shardway.name" . | toYaml }}
{{- end -}}

{{/* Labels that select the pods of the main pool, which the operator creates. */}}
{{- define "shardway.shardSelector" -}}
app.kubernetes.io/name: shardway-shard
shardway.dev/pool: {{ .Values.pool.name }}
{{- end -}}

{{/* Labels that select the pods of all additional pools, also of those that the chart has not created. */}}
{{- define "shardway.poolsSelector" -}}
app.kubernetes.io/name: shardway-shard
shardway.dev/main-pool: {{ .Values.pool.name }}
{{- end -}}

{{/* NetworkPolicy peers for the shards of all pools. */}}
{{- define "shardway.shardPeers" -}}
- podSelector:
    matchLabels:
      {{- include "shardway.shardSelector" . | nindent 6 }}
- podSelector:
    matchLabels:
      {{- include "shardway.poolsSelector" . | nindent 6 }}
{{- end -}}

{{/* Labels that select the console's pods. They must not change, because the selector of a Deployment is immutable. */}}
{{- define "shardway.consoleSelector" -}}
app.kubernetes.io/name: shardway-console
app.kubernetes.io/instance: {{ include "shardway.name" . | toYaml }}
{{- end -}}

{{/* Not empty if the console is enabled. After `helm upgrade --reuse-values` from an older chart, the value console is missing. */}}
{{- define "shardway.hasConsole" -}}
{{- if (.Values.console).enabled }}true{{ end -}}
{{- end -}}

{{/* Labels of every object. */}}
{{- define "shardway.labels" -}}
app.kubernetes.io/instance: {{ include "shardway.name" . | toYaml }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
app.kubernetes.io/part-of: shardway
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- end -}}

{{/* The reference of an image. The argument is a list: the root context, and the values of the image. */}}
{{- define "shardway.image" -}}
{{- $root := first . -}}
{{- $image := last . -}}
{{- with $root.Values.image.registry }}{{ trimSuffix "/" . }}/{{ end -}}
{{ $image.repository }}:{{ $image.tag | default $root.Chart.AppVersion }}
{{- with $image.digest }}@{{ . }}{{ end -}}
{{- end -}}

{{- define "shardway.operatorImage" -}}
{{ include "shardway.image" (list . .Values.image.operator) }}
{{- end -}}

{{- define "shardway.shardImage" -}}
{{ include "shardway.image" (list . .Values.image.shardProxy) }}
{{- end -}}

{{/* Not empty on OpenShift, which assigns the user and the groups of pods and rejects all others. */}}
{{- define "shardway.isOpenShift" -}}
{{- $value := toString .Values.openShift -}}
{{- if or (eq $value "true") (and (eq $value "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) }}true{{ end -}}
{{- end -}}

{{/* Fields of all pods that run the operator's image. */}}
{{- define "shardway.operatorPod" -}}
{{ include "shardway.pod" (list . .Values.operator) }}
{{- end -}}

{{/* Fields of all pods of the chart. The argument is a list: the root context, and the values of the component. */}}
{{- define "shardway.pod" -}}
{{- $root := first . -}}
{{- $values := last . -}}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- $ids := empty (include "shardway.isOpenShift" $root) | ternary (dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532) dict -}}
{{- range $field, $value := $values.securityContext | default $ids }}{{ $_ := set $context $field $value }}{{ end -}}
# The generated variables of Services would have the same prefix as our settings.
enableServiceLinks: false
securityContext:
  {{- toYaml $context | nindent 2 }}
{{- with $root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
nodeSelector:
  {{- merge (dict) ($values.nodeSelector | default dict) (dict "kubernetes.io/os" "linux") | toYaml | nindent 2 }}
{{- range $field := tuple "priorityClassName" "tolerations" }}
{{- with get $values $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Labels of the operator's volume claims. An existing StatefulSet keeps its own, because its claim templates are immutable. */}}
{{- define "shardway.claimLabels" -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-operator" (include "shardway.name" .)) -}}
{{- with dig "spec" "volumeClaimTemplates" list $live -}}
{{- dig "metadata" "labels" dict (first .) | toYaml -}}
{{- else -}}
{{- .Values.operator.storage.labels | default dict | toYaml -}}
{{- end -}}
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
  resources: [clientpolicies, securitypolicies, trafficpolicies, backendpolicies, routefilters, rollbacks]
  verbs: [get, list, watch]
- apiGroups: [shardway.dev]
  resources: [clientpolicies/status, securitypolicies/status, trafficpolicies/status, backendpolicies/status, rollbacks/status]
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
# The operator reads only those that other objects refer to, by name. To notice their changes, it watches the metadata of all.
- apiGroups: [""]
  resources: [secrets, configmaps]
  verbs: [get, list, watch]
- apiGroups: ["", events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- if include "shardway.hasIngress" . }}
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [get, list, watch]
- apiGroups: [networking.k8s.io]
  resources: [ingresses/status]
  verbs: [get, update, patch]
{{- end }}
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

{{/*
Name of the NetworkPolicy in which the operator lists the target ports; empty if there is none. The agent of the Amazon VPC CNI supports
ranges, but only 24 entries for a source, so a list could displace them.
*/}}
{{- define "shardway.portList" -}}
{{- $value := toString (dig "listPorts" "auto" .Values.networkPolicy) -}}
{{- $isAmazon := .Capabilities.APIVersions.Has "networking.k8s.aws/v1alpha1" -}}
{{- if and .Values.networkPolicy.enabled (or (eq $value "true") (and (eq $value "auto") (not $isAmazon))) -}}
{{ include "shardway.name" . }}-shard-ports
{{- end -}}
{{- end -}}

{{/* The last ingress rules of each NetworkPolicy. */}}
{{- define "shardway.extraIngress" -}}
# In Istio's ambient mode, the probes of the kubelet come from these addresses.
- from:
    - ipBlock:
        cidr: 169.254.7.127/32
    - ipBlock:
        cidr: fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128
  ports:
    - port: 7002
{{- with .Values.networkPolicy.extraIngress }}
{{ toYaml . }}
{{- end }}
{{- end -}}
