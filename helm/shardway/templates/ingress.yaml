{{- if include "shardway.hasIngress" . }}
{{- $isShared := include "shardway.hasSharedIngress" . }}
{{- if and $isShared (or (ne (int .Values.sharedAddress.httpPort) 80) (ne (int .Values.sharedAddress.tlsPort) 443)) }}
{{- fail "Ingresses need the ports 80 and 443; remove the values sharedAddress.httpPort and sharedAddress.tlsPort" }}
{{- end }}
{{- $needed := list (include "shardway.ingressConfigMap" .) .Values.ingress.defaultCertificate }}
{{- $lacksCertificate := not .Values.ingress.defaultCertificate }}
{{- range .Values.ingress.classes }}
{{- $needed = concat $needed (without (list .configMap .defaultCertificate) "none") }}
{{- $lacksCertificate = or $lacksCertificate (not .defaultCertificate) }}
{{- end }}
{{- range compact $needed }}
{{- if and $.Values.namespaces (not (has (dir .) $.Values.namespaces)) }}
{{- fail (printf "Ingresses need %s; add %s to the value namespaces" . (dir .)) }}
{{- end }}
{{- end }}
{{- with ternary "" (dig "className" "shardway" .Values.ingress) (empty $isShared) }}
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: {{ toYaml . }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" $ | nindent 4 }}
spec:
  controller: {{ $.Values.gatewayClass.controllerName }}
{{- if $.Values.ingress.exact }}
---
{{ include "shardway.unknownHosts" (dict "root" $ "class" . "suffix" "") }}
{{- end }}
{{- end }}
{{- if and .Values.ingress.exact $lacksCertificate }}
{{- $name := base (include "shardway.selfSignedCertificate" .) }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" . | nindent 4 }}
data:
  {{- with (lookup "v1" "Secret" .Release.Namespace $name).data }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- $new := genSelfSignedCert "ingress.local" nil (list "ingress.local") 3650 }}
  tls.crt: {{ b64enc $new.Cert }}
  tls.key: {{ b64enc $new.Key }}
  {{- end }}
{{- end }}
{{- end }}
