{{- if include "shardway.hasIngress" . }}
{{- if or (ne (int .Values.sharedAddress.httpPort) 80) (ne (int .Values.sharedAddress.tlsPort) 443) }}
{{- fail "Ingresses need the ports 80 and 443; remove the values sharedAddress.httpPort and sharedAddress.tlsPort" }}
{{- end }}
{{- range compact (list (include "shardway.ingressConfigMap" .) .Values.ingress.defaultCertificate) }}
{{- if and $.Values.namespaces (not (has (dir .) $.Values.namespaces)) }}
{{- fail (printf "Ingresses need %s; add %s to the value namespaces" . (dir .)) }}
{{- end }}
{{- end }}
{{- with dig "className" "shardway" .Values.ingress }}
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
# A rule without a host and without paths: unknown hosts and clients without SNI get the default certificate and 404.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "shardway.name" $ }}-unknown-hosts
  namespace: {{ $.Release.Namespace }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" $ | nindent 4 }}
spec:
  ingressClassName: {{ toYaml . }}
  rules: [{}]
{{- end }}
{{- end }}
{{- if and .Values.ingress.exact (not .Values.ingress.defaultCertificate) }}
{{- $name := base (include "shardway.ingressCertificate" .) }}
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
