# One constraint for each template in gatekeeper/, with strict parameters.
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sBlockLoadBalancer
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Service]}]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sBlockNodePort
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Service]}]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sExternalIPs
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Service]}]}
  parameters: {allowedIPs: []}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sUniqueServiceSelector
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Service]}]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sDisallowAnonymous
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [rbac.authorization.k8s.io], kinds: [RoleBinding, ClusterRoleBinding]}]}
  parameters: {allowedRoles: []}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPodDisruptionBudget
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [apps, policy], kinds: [StatefulSet, PodDisruptionBudget]}]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sRequiredLabels
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: ["", apps], kinds: [Pod, StatefulSet]}]}
  parameters: {labels: [{key: app.kubernetes.io/name}]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sRequiredResources
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
  parameters: {limits: [cpu, memory], requests: [cpu, memory]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sRequiredProbes
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
  parameters: {probes: [readinessProbe, livenessProbe], probeTypes: [tcpSocket, httpGet, exec]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sDisallowedTags
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
  parameters: {tags: [latest]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPSPAllowPrivilegeEscalationContainer
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPSPCapabilities
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
  parameters: {requiredDropCapabilities: [ALL]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPSPForbiddenSysctls
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
  parameters:
    # The safe set of the Pod Security Standards.
    allowedSysctls: [kernel.shm_rmid_forced, net.ipv4.ip_local_port_range, net.ipv4.ip_unprivileged_port_start, net.ipv4.tcp_syncookies,
      net.ipv4.ping_group_range]
    forbiddenSysctls: []
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPSPHostNamespace
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPSPHostNetworkingPorts
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
  parameters: {hostNetwork: false}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPSPPrivilegedContainer
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPSPReadOnlyRootFilesystem
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPSPAllowedUsers
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
  parameters: {runAsUser: {rule: MustRunAsNonRoot}}
---
apiVersion: constraints.gatekeeper.sh/v1beta1
kind: K8sPSPVolumeTypes
metadata: {name: usual}
spec:
  match: {kinds: [{apiGroups: [""], kinds: [Pod]}]}
  parameters: {volumes: [configMap, downwardAPI, emptyDir, persistentVolumeClaim, projected, secret]}
