{{- $names := list }}
{{- $classes := list }}
{{- if or .Values.sharedAddress.domain (include "shardway.hasSharedIngress" .) }}{{ $classes = list .Values.sharedAddress.className }}{{ end }}
{{- range (.Values.ingress).classes }}{{ $classes = append $classes (printf "%s-%s" $.Values.sharedAddress.className .name) }}{{ end }}
{{- range $index, $pool := prepend (.Values.pools | default list) .Values.pool }}
{{- $isMain := eq $index 0 }}
{{- $key := ternary "pool" (printf "pools[%d]" (sub $index 1)) $isMain }}
{{- $class := ternary $.Values.gatewayClass.name ($pool.gatewayClass | default (printf "%s-%s" $.Values.gatewayClass.name $pool.name)) $isMain }}
{{- if has $pool.name $names }}{{ fail (printf "%s.name: another pool has the name %s; choose another one" $key $pool.name) }}{{ end }}
{{- if and (not $isMain) (has $class $classes) }}{{ fail (printf "%s.gatewayClass: the chart already creates the class %s; choose another name" $key $class) }}{{ end }}
{{- if and $pool.allowedClients (not $.Values.networkPolicy.enabled) }}{{ fail (printf "%s.allowedClients needs NetworkPolicies; set networkPolicy.enabled=true, or remove it" $key) }}{{ end }}
{{- $names = append $names $pool.name }}
{{- $service := $pool.service | default dict }}
{{- if and $service.loadBalancerClass (ne ($service.type | default "LoadBalancer") "LoadBalancer") }}{{ fail (printf "%s.service.loadBalancerClass needs the type LoadBalancer; remove one of the two" $key) }}{{ end }}
{{- $classes = append $classes $class }}
{{- $existing := dict }}
{{- if $.Capabilities.APIVersions.Has "shardway.dev/v1alpha1/ShardPool" }}{{ $existing = lookup "shardway.dev/v1alpha1" "ShardPool" $.Release.Namespace $pool.name }}{{ end }}
{{- /* Kubernetes cannot take a deletion back. Helm would report success, and the pool would vanish with its last Gateway. */}}
{{- if dig "metadata" "deletionTimestamp" "" $existing }}
{{- fail (printf "%s: ShardPool %s is being deleted. To restore it, remove its finalizer, and then repeat this command at once. The shards and Gateways of an additional pool stay meanwhile: kubectl patch shardpool %s --namespace %s --type merge --patch '{\"metadata\": {\"finalizers\": null}}'" $key $pool.name $pool.name $.Release.Namespace) }}
{{- end }}
{{- $shards := $pool.shards }}
{{- $hasShards := not (kindIs "invalid" $shards) }}
{{- /* Helm 4 refuses to change a field that `kubectl scale` has set. So the chart repeats that number until its own value changes.
Helm 3 keeps it anyway, and would undo it in a rollback if it were repeated. */}}
{{- if and $hasShards $.Release.IsUpgrade }}
{{- with $existing }}
{{- $before := dig "annotations" "shardway.dev/chart-shards" "" .metadata }}
{{- $isScaled := false }}
{{- $isHelm4 := false }}
{{- range .metadata.managedFields }}
{{- $isScaled = or $isScaled (eq (.subresource | default "") "scale") }}
{{- $isHelm4 = or $isHelm4 (and (eq .manager "helm") (eq .operation "Apply")) }}
{{- end }}
{{- if and $isHelm4 (or (eq $before (toString $shards)) (and (not $before) $isScaled)) }}{{ $shards = .spec.shards }}{{ end }}
{{- end }}
{{- end }}
{{- $annotations := dict }}
{{- if $hasShards }}{{ $_ := set $annotations "shardway.dev/chart-shards" (toString $pool.shards) }}{{ end }}
{{- if and $isMain $pool.allowedClients }}{{ $_ := set $annotations "shardway.dev/chart-allowed-clients" (toJson $pool.allowedClients) }}{{ end }}
{{- /* Without a memory limit, a shard could take the memory of its node. */}}
{{- if not (hasKey $pool "resources") }}{{ $pool = merge (dict "resources" $.Values.pool.resources) $pool }}{{ end }}
---
# The operator creates the shards. The chart does not contain their StatefulSet, so that an upgrade keeps the scaled number.
apiVersion: shardway.dev/v1alpha1
kind: ShardPool
metadata:
  name: {{ $pool.name | toYaml }}
  namespace: {{ $.Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway-shard
    {{- include "shardway.labels" $ | nindent 4 }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if $hasShards }}
  shards: {{ $shards }}
  {{- end }}
  shardsPerGateway: {{ $pool.shardsPerGateway | default 2 }}
  {{- if $.Values.sharedAddress.sharded }}
  sharedAddress:
    sharded: true
  {{- end }}
  {{- range $field := tuple "maxShardsPerGateway" "autoscaling" "service" "allowedClients" "image" "resources" "workers" "loadBalancerDelaySeconds" "staleEndpointsWaitSeconds" "http3" "externalAuthHeaders" "formatLevel" "rollout" "drain" "clientLimits" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" "priorityClassName" "podLabels" }}
  {{- with get $pool $field }}
  {{ $field }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  {{- with include "shardway.otlp" $ | fromYaml }}
  telemetry:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with merge (dict) ($pool.podAnnotations | default dict) (include "shardway.scrapeAnnotations" $ | fromYaml) }}
  podAnnotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if or $pool.securityContext (include "shardway.isOpenShift" $) }}
  securityContext:
    {{- $pool.securityContext | default dict | toYaml | nindent 4 }}
  {{- end }}
{{- if $.Values.gatewayClass.create }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: {{ $class | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" $ | nindent 4 }}
  {{- if not $isMain }}
  # Gateways without a class are not served. With the class, they stay until they have left a removed pool.
  annotations:
    helm.sh/resource-policy: keep
  {{- end }}
spec:
  controllerName: {{ $.Values.gatewayClass.controllerName }}
  description: Gateways on shared proxies, each with its own address
  parametersRef:
    group: shardway.dev
    kind: ShardPool
    name: {{ $pool.name | toYaml }}
    namespace: {{ $.Release.Namespace | toYaml }}
{{- end }}
{{- end }}
