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
{{- end }}
{{- end }}
