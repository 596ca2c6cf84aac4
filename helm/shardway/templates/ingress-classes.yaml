{{- $seen := list }}
{{- $classless := 0 }}
{{- range $index, $class := (.Values.ingress).classes }}
{{- $key := printf "ingress.classes[%d]" $index }}
{{- range prepend (.aliases | default list) .name }}
{{- if has . $seen }}{{ fail (printf "%s: the class %s is listed twice; keep one" $key .) }}{{ end }}
{{- if has . ($.Values.ingress.adopt | default list) }}{{ fail (printf "%s: the class %s is in ingress.adopt too; remove it there" $key .) }}{{ end }}
{{- $seen = append $seen . }}
{{- end }}
{{- if .withoutClass }}{{ $classless = add1 $classless }}{{ end }}
{{- if gt (int $classless) 1 }}{{ fail (printf "%s.withoutClass: another entry has it too; keep one" $key) }}{{ end }}
{{- if and $.Values.namespaces (not (has $.Release.Namespace $.Values.namespaces)) }}
{{- fail (printf "%s needs a Gateway in namespace %s; add it to the value namespaces" $key $.Release.Namespace) }}
{{- end }}
{{- $poolClass := ternary $.Values.gatewayClass.name "" (eq (.pool | default $.Values.pool.name) $.Values.pool.name) }}
{{- $ofPool := $.Values.pool.service }}
{{- range $.Values.pools }}
{{- if eq .name ($class.pool | default "") }}{{ $ofPool = .service }}{{ $poolClass = .gatewayClass | default (printf "%s-%s" $.Values.gatewayClass.name .name) }}{{ end }}
{{- end }}
{{- if not $poolClass }}{{ fail (printf "%s.pool: no pool has the name %s; add it to the value pools" $key .pool) }}{{ end }}
{{- $front := printf "shared-%s" .name }}
{{- with .service }}
{{- /* A Service inherits these from its pool, and each can make a load balancer public. */}}
{{- $inherited := list }}
{{- range $field := tuple "annotations" "labels" }}
{{- range $name, $_ := get ($ofPool | default dict) $field | default dict }}
{{- if not (hasKey (get $class.service $field | default dict) $name) }}{{ $inherited = append $inherited (printf "%s[%s]" $field $name) }}{{ end }}
{{- end }}
{{- end }}
{{- if and ($ofPool).loadBalancerClass (not .loadBalancerClass) (eq (.type | default "LoadBalancer") "LoadBalancer") }}{{ $inherited = append $inherited "loadBalancerClass" }}{{ end }}
{{- if $inherited }}
{{- fail (printf "%s.service would inherit %s from its pool, which can make an internal address public; write there the value that the class %s needs, or give it another pool" $key (join ", " $inherited) $class.name) }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $front }}
  namespace: {{ $.Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" $ | nindent 4 }}
data:
  service: |
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- with .proxyProtocol }}
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata:
  name: {{ $front }}
  namespace: {{ $.Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" $ | nindent 4 }}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: {{ $front }}}]
  proxyProtocol:
    {{- toYaml . | nindent 4 }}
{{- end }}
---
# This Gateway has the Service and the ports for the Ingresses of one class. They bring their own names.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: {{ $front }}
  namespace: {{ $.Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" $ | nindent 4 }}
spec:
  gatewayClassName: {{ $poolClass | toYaml }}
  {{- if .service }}
  infrastructure:
    parametersRef: {group: "", kind: ConfigMap, name: {{ $front }}}
  {{- end }}
  listeners:
    - {name: http, protocol: HTTP, port: 80, hostname: "*.{{ .name }}.shardway.invalid"}
    - {name: tls, protocol: TLS, port: 443, hostname: "*.{{ .name }}.shardway.invalid", tls: {mode: Passthrough}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: {{ $.Values.sharedAddress.className }}-{{ .name }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" $ | nindent 4 }}
spec:
  controllerName: {{ $.Values.gatewayClass.controllerName }}
  description: Gateways on the address of one IngressClass
  parametersRef:
    group: gateway.networking.k8s.io
    kind: Gateway
    name: {{ $front }}
    namespace: {{ $.Release.Namespace | toYaml }}
{{- if $.Values.ingress.exact }}
---
{{ include "shardway.unknownHosts" (dict "root" $ "class" .name "suffix" (printf "-%s" .name)) }}
{{- end }}
{{- end }}
