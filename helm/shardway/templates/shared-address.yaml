{{- if and .Values.sharedAddress.certificate (not .Values.sharedAddress.domain) }}
{{- fail "sharedAddress.certificate needs a domain; set the value sharedAddress.domain" }}
{{- end }}
{{- if or .Values.sharedAddress.domain (include "shardway.hasSharedIngress" .) }}
{{- /* Ingresses bring their own names. */}}
{{- $domain := .Values.sharedAddress.domain | default "shardway.invalid" }}
{{- if and .Values.namespaces (not (has .Release.Namespace .Values.namespaces)) }}
{{- fail (printf "%s needs a Gateway in namespace %s; add it to the value namespaces" (empty .Values.sharedAddress.domain | ternary "ingress" "sharedAddress.domain") .Release.Namespace) }}
{{- end }}
# This Gateway has the Service and the ports. The Gateways of the class below get its connections by SNI and Host.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: shared
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  gatewayClassName: {{ .Values.gatewayClass.name }}
  listeners:
    - name: http
      protocol: HTTP
      port: {{ .Values.sharedAddress.httpPort }}
      hostname: "*.{{ $domain }}"
    - name: tls
      protocol: {{ empty .Values.sharedAddress.certificate | ternary "TLS" "HTTPS" }}
      port: {{ .Values.sharedAddress.tlsPort }}
      hostname: "*.{{ $domain }}"
      tls:
        {{- with .Values.sharedAddress.certificate }}
        mode: Terminate
        certificateRefs: [{group: "", kind: Secret, name: {{ quote . }}}]
        options: {shardway.dev/shared-certificate: "true"}
        {{- else }}
        mode: Passthrough
        {{- end }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: {{ .Values.sharedAddress.className }}
  labels:
    app.kubernetes.io/name: shardway
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  controllerName: {{ .Values.gatewayClass.controllerName }}
  description: Gateways on shared proxies and one shared address
  parametersRef:
    group: gateway.networking.k8s.io
    kind: Gateway
    name: shared
    namespace: {{ .Release.Namespace | toYaml }}
{{- end }}
