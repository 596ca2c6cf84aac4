# Permissions for cluster-scoped objects; and for namespaced objects, unless the values contain a list of namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "shardway.clusterName" . }}-operator
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" . | nindent 4 }}
rules:
{{ include "shardway.gatewayApiClusterRules" . }}
{{- if .Values.gatewayClass.finalizer }}
- apiGroups: [gateway.networking.k8s.io]
  resources: [gatewayclasses]
  verbs: [patch]
{{- end }}
- apiGroups: [shardway.dev]
  resources: [tenants]
  verbs: [get, list, watch]
- apiGroups: [shardway.dev]
  resources: [tenants/status]
  verbs: [get, update, patch]
# To find the supported versions and fields of each kind.
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list, watch]
- apiGroups: [certificates.k8s.io]
  resources: [clustertrustbundles]
  verbs: [get, list, watch]
{{- if include "shardway.hasIngress" . }}
- apiGroups: [networking.k8s.io]
  resources: [ingressclasses]
  verbs: [get, list, watch]
{{- end }}
# To read the zones of shards.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get]
# To authenticate shards.
- apiGroups: [authentication.k8s.io]
  resources: [tokenreviews]
  verbs: [create]
{{- if not .Values.namespaces }}
{{ include "shardway.namespacedRules" . }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "shardway.clusterName" . }}-operator
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "shardway.clusterName" . }}-operator
subjects:
- kind: ServiceAccount
  name: {{ include "shardway.name" . }}-operator
  namespace: {{ .Release.Namespace | toYaml }}
{{- range .Values.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "shardway.clusterName" $ }}-objects
  namespace: {{ . | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" $ | nindent 4 }}
rules:
{{ include "shardway.namespacedRules" $ }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "shardway.clusterName" $ }}-objects
  namespace: {{ . | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "shardway.clusterName" $ }}-objects
subjects:
- kind: ServiceAccount
  name: {{ include "shardway.name" $ }}-operator
  namespace: {{ $.Release.Namespace | toYaml }}
{{- end }}
---
# Permissions for objects of the installation.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "shardway.name" . }}-operator
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" . | nindent 4 }}
rules:
# An additional pool has a finalizer while it has Gateways.
- apiGroups: [shardway.dev]
  resources: [shardpools]
  verbs: [get, list, watch, patch]
- apiGroups: [shardway.dev]
  resources: [shardpools/status]
  verbs: [get, update, patch]
- apiGroups: [shardway.dev]
  resources: [shardpools/finalizers]
  verbs: [update]
# The policies for GatewayClasses and Tenants.
- apiGroups: [shardway.dev]
  resources: [clientpolicies, securitypolicies, trafficpolicies]
  verbs: [get, list, watch]
- apiGroups: [shardway.dev]
  resources: [clientpolicies/status, securitypolicies/status, trafficpolicies/status]
  verbs: [get, update, patch]
# The CA for the certificates of shards and replicas. RBAC cannot restrict `create` to a name. Some clusters permit an owner reference
# only on an object that the writer can delete.
- apiGroups: [""]
  resources: [secrets, configmaps]
  verbs: [create]
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [{{ include "shardway.name" . }}-operator-ca]
  verbs: [get, list, watch, update, patch, delete]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [{{ include "shardway.name" . }}-operator-trust, {{ include "shardway.name" . }}-operator-members]
  verbs: [get, list, watch, update, patch, delete]
{{- if hasPrefix "etcd://" (.Values.operator.store | default "") }}
# Its uid identifies this installation in etcd.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [kube-root-ca.crt]
  verbs: [get]
{{- end }}
# To create the shards.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [""]
  resources: [services]
  verbs: [get, list, watch, create, update, patch, delete]
# To tell shards their zones, to open their readiness gates, and to update one that does not start.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, patch, delete]
- apiGroups: [""]
  resources: [pods/status]
  verbs: [patch]
{{- if .Values.networkPolicy.enabled }}
# To open the target ports of Gateways. A pool that is created later has policies with new names.
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, list, watch, create, patch, delete]
{{- end }}
{{- if .Values.podDisruptionBudget.enabled }}
# To create the budgets of additional pools.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
{{- end }}
- apiGroups: ["", events.k8s.io]
  resources: [events]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "shardway.name" . }}-operator
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    app.kubernetes.io/name: shardway
    app.kubernetes.io/component: operator
    {{- include "shardway.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "shardway.name" . }}-operator
subjects:
- kind: ServiceAccount
  name: {{ include "shardway.name" . }}-operator
  namespace: {{ .Release.Namespace | toYaml }}
