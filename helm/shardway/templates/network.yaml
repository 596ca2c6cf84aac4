{{- if .Values.networkPolicy.enabled }}
{{- /* Routes of tenants lead through the shards, so these must not reach the admin ports. */}}
{{- $notShard := dict "key" "app.kubernetes.io/name" "operator" "NotIn" "values" (list "shardway-shard") }}
{{- $adminFrom := .Values.networkPolicy.adminFrom | default (list (dict "podSelector" (dict "matchExpressions" (list $notShard)))) }}
{{- if .Values.monitoring.enabled }}
{{- $namespace := dict "matchLabels" (dict "kubernetes.io/metadata.name" .Values.monitoring.namespace) }}
{{- $adminFrom = append $adminFrom (dict "namespaceSelector" $namespace "podSelector" (dict "matchExpressions" (list $notShard))) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "shardway.name" . }}-operator
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "shardway.operatorSelector" . | nindent 6 }}
  # By default, egress is not restricted: the address and the port of the API server and of DNS differ between clusters.
  policyTypes: [Ingress{{ if .Values.networkPolicy.egress }}, Egress{{ end }}]
  # In Istio's ambient mode, all connections between pods use port 15008. Without it, nothing listens there.
  ingress:
    # Shards, which get certificates and routing tables.
    - from:
        {{- include "shardway.shardPeers" . | nindent 8 }}
      ports:
        - port: 7000
        - port: 15008
    # Other replicas.
    - from:
        - podSelector:
            matchLabels:
              {{- include "shardway.operatorSelector" . | nindent 14 }}
      ports:
        - port: 7000
        - port: 7001
        - port: 15008
    # Metrics and health.
    - from:
        {{- toYaml $adminFrom | nindent 8 }}
      ports:
        - port: 7002
        - port: 15008
    {{- if include "shardway.hasConsole" . }}
    # The console, also if adminFrom does not select it.
    - from:
        - podSelector:
            matchLabels:
              {{- include "shardway.consoleSelector" . | nindent 14 }}
      ports:
        - port: 7002
        - port: 15008
    {{- end }}
    {{- include "shardway.extraIngress" . | nindent 4 }}
  {{- with .Values.networkPolicy.egress }}
  egress:
    # Other replicas.
    - to:
        - podSelector:
            matchLabels:
              {{- include "shardway.operatorSelector" $ | nindent 14 }}
      ports:
        - port: 7000
        - port: 7001
        - port: 15008
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- range $pods := tuple "shard" "pools" }}
---
{{- if eq $pods "pools" }}
# The operator opens the target ports of each additional pool in further policies.
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "shardway.name" $ }}-{{ $pods }}
  namespace: {{ $.Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway-shard
    {{- include "shardway.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include (printf "shardway.%sSelector" $pods) $ | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- if eq $pods "shard" }}
    # Clients can connect to the target ports of Gateways. The range excludes the port for hops and the admin port.
    - ports:
        {{- range tuple "TCP" "UDP" }}
        - port: 2000
          endPort: 7000
          protocol: {{ . }}
        - port: 7003
          endPort: 32767
          protocol: {{ . }}
        {{- end }}
      {{- with $.Values.pool.allowedClients }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    # Other shards, which send the counts of rate limits and pass connections on. A Gateway that moves has shards in two pools.
    - from:
        {{- include "shardway.shardPeers" $ | nindent 8 }}
      ports:
        - port: 7001
          protocol: TCP
        - port: 15008
        - port: 7002
          protocol: UDP
    # Metrics and health.
    - from:
        {{- toYaml $adminFrom | nindent 8 }}
      ports:
        - port: 7002
    {{- include "shardway.extraIngress" $ | nindent 4 }}
  # Egress is not restricted, because backends can have any address.
{{- end }}
{{- with include "shardway.portList" . }}
---
# For network plugins that ignore endPort. The operator adds a rule with each target port that is in use.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ . }}
  namespace: {{ $.Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway-shard
    {{- include "shardway.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "shardway.shardSelector" $ | nindent 6 }}
  policyTypes: [Ingress]
{{- end }}
{{- if include "shardway.hasConsole" . }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "shardway.name" . }}-console
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway-console
    {{- include "shardway.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "shardway.consoleSelector" . | nindent 6 }}
  # Egress is not restricted: the addresses of the API server, of DNS and of the issuer differ between clusters.
  policyTypes: [Ingress]
  ingress:
    # Any proxy can publish the console, because it requires a login.
    - ports:
        - port: 7180
        - port: 15008
    # Metrics and health.
    - from:
        {{- toYaml $adminFrom | nindent 8 }}
      ports:
        - port: 7002
    {{- include "shardway.extraIngress" . | nindent 4 }}
{{- end }}
{{- end }}
