# What the platform team applies. Tenants must not be able to change these objects or the labels of their namespaces.
# Defaults for all tenants. A namespace that no Tenant selects is its own tenant with these values.
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata:
  name: default
spec:
  contact: platform@example.com
  quota: {gateways: 10, routes: 500}
  budget: {connections: 10000}
  service:
    types: [LoadBalancer, ClusterIP]
---
# A paying customer: twice the CPU of other tenants on a busy shard, and its own domain.
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata:
  name: acme
spec:
  namespaces:
    matchLabels: {example.com/tenant: acme}
  tier: Shuffle
  weight: 200
  hostnames: [acme.test]
  quota: {gateways: 50}
---
apiVersion: v1
kind: Namespace
metadata:
  name: acme
  labels:
    example.com/tenant: acme
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: gateway-operators
  namespace: acme
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: shardway-tenant-operator}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: acme-operators}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: gateway-developers
  namespace: acme
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: shardway-tenant-developer}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: acme-developers}
---
# A customer on the free plan.
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata:
  name: globex
spec:
  namespaces:
    matchLabels: {example.com/tenant: globex}
  quota: {gateways: 2}
  budget: {requestsPerSecond: 50, connectionsPerSecond: 50, bytesPerSecond: 1000000}
---
apiVersion: v1
kind: Namespace
metadata:
  name: globex
  labels:
    example.com/tenant: globex
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: gateway-operators
  namespace: globex
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: shardway-tenant-operator}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: globex-operators}
