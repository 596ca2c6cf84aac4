{{/* With --reuse-values, the values of an older release have no `ingress`. */}}
{{- define "shardway.hasIngress" -}}
{{- if or (include "shardway.hasSharedIngress" .) (.Values.ingress).classes }}true{{ end -}}
{{- end -}}

{{/* Whether Ingresses need the Gateway "shared". */}}
{{- define "shardway.hasSharedIngress" -}}
{{- if or (.Values.ingress).enabled (.Values.ingress).adopt (.Values.ingress).withoutClass }}true{{ end -}}
{{- end -}}

{{- define "shardway.selfSignedCertificate" -}}
{{ .Release.Namespace }}/{{ include "shardway.name" . }}-self-signed
{{- end -}}

{{/* The adopted classes on the shared address, if there are several and that may be a mistake. */}}
{{- define "shardway.mergedIngressClasses" -}}
{{- $merged := .Values.ingress.adopt | default list | uniq }}
{{- if and (gt (len $merged) 1) (not .Values.ingress.oneAddress) }}{{ join ", " $merged }}{{ end -}}
{{- end -}}

{{/* A rule without a host and without paths: unknown hosts and clients without SNI get the default certificate and 404. */}}
{{- define "shardway.unknownHosts" -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "shardway.name" .root }}-unknown-hosts{{ .suffix }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" .root | nindent 4 }}
spec:
  ingressClassName: {{ toYaml .class }}
  rules: [{}]
{{- end -}}

{{/* NAMESPACE/NAME, or nothing. */}}
{{- define "shardway.ingressConfigMap" -}}
{{- if and (or .Values.ingress.adopt .Values.ingress.withoutClass) (not .Values.ingress.configMap) -}}
ingress-nginx/ingress-nginx-controller
{{- else if ne (.Values.ingress.configMap | default "none") "none" -}}
{{ .Values.ingress.configMap }}
{{- end -}}
{{- end -}}

{{/* NAMESPACE/NAME, or nothing. */}}
{{- define "shardway.ingressCertificate" -}}
{{- if .Values.ingress.defaultCertificate -}}
{{ .Values.ingress.defaultCertificate }}
{{- else if .Values.ingress.exact -}}
{{ include "shardway.selfSignedCertificate" . }}
{{- end -}}
{{- end -}}

{{/* The variables of the operator. */}}
{{- define "shardway.ingressEnv" -}}
- name: SHARDWAY_INGRESS
  value: "true"
- name: SHARDWAY_INGRESS_GATEWAY_CLASS
  value: {{ .Values.sharedAddress.className | quote }}
{{- with include "shardway.ingressConfigMap" . }}
- name: SHARDWAY_INGRESS_CONFIG_MAP
  value: {{ quote . }}
{{- end }}
{{- if or .Values.ingress.classes .Values.ingress.oneAddress }}
{{- $classes := list }}
{{- range .Values.ingress.classes }}
{{- /* A change of the other fields must not restart the operator. */}}
{{- $class := omit . "pool" "service" "proxyProtocol" }}
{{- if and $.Values.ingress.exact (not .defaultCertificate) }}{{ $_ := set $class "defaultCertificate" (include "shardway.selfSignedCertificate" $) }}{{ end }}
{{- $classes = append $classes $class }}
{{- end }}
- name: SHARDWAY_INGRESS_VALUES
  value: {{ dict "classes" $classes "oneAddress" (.Values.ingress.oneAddress | default false) | toJson | quote }}
{{- end }}
{{- with .Values.ingress.adopt }}
- name: SHARDWAY_INGRESS_ADOPT
  value: {{ join "," . | quote }}
{{- end }}
{{- with .Values.ingress.withoutClass }}
- name: SHARDWAY_INGRESS_WITHOUT_CLASS
  value: {{ quote . }}
{{- end }}
{{- with .Values.ingress.writeStatus }}
- name: SHARDWAY_INGRESS_WRITE_STATUS
  value: {{ quote . }}
{{- end }}
{{- with .Values.ingress.sharedHosts }}
- name: SHARDWAY_INGRESS_SHARED_HOSTS
  value: {{ quote . }}
{{- end }}
{{- with include "shardway.ingressCertificate" . }}
- name: SHARDWAY_INGRESS_DEFAULT_CERTIFICATE
  value: {{ quote . }}
{{- end }}
{{- with .Values.ingress.exact }}
- name: SHARDWAY_INGRESS_EXACT
  value: {{ quote . }}
{{- end }}
{{- with .Values.ingress.ignorePassthrough }}
- name: SHARDWAY_INGRESS_IGNORE_PASSTHROUGH
  value: {{ quote . }}
{{- end }}
{{- with .Values.ingress.clientAuthorities }}
- name: SHARDWAY_INGRESS_CLIENT_AUTHORITIES
  value: {{ join "," . | quote }}
{{- end }}
{{- with .Values.ingress.passwordSecrets }}
- name: SHARDWAY_INGRESS_PASSWORD_SECRETS
  value: {{ join "," . | quote }}
{{- end }}
{{- with .Values.ingress.firewall }}
- name: SHARDWAY_INGRESS_FIREWALL
  value: {{ quote . }}
{{- end }}
{{- with .Values.ingress.authorizers }}
- name: SHARDWAY_INGRESS_AUTHORIZERS
  value: {{ join "," . | quote }}
{{- end }}
{{- end -}}
