package main

import (
	"fmt"
	"testing"
)

const enforcer = `
apiVersion: v1
kind: ServiceAccount
metadata: {name: enforcer}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: enforcer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: enforcer, namespace: enforcer}]
---
apiVersion: v1
kind: Pod
metadata: {name: enforcer}
spec:
  serviceAccountName: enforcer
  hostNetwork: true
  terminationGracePeriodSeconds: 1
  containers:
  - name: enforcer
    image: kube-network-policies:dev
    args: [-hostname-override=node-0, -nfqueue-id=98, -disable-nri, -netfilter-bug-1766-fix=false]
    securityContext: {privileged: true, runAsUser: 0}
    readinessProbe: {httpGet: {path: /metrics, port: 9080}, periodSeconds: 2, timeoutSeconds: 10}
`

func TestNetworkPolicies(t *testing.T) {
	installed, tenant, monitoring := namespace{t, system}, newNamespace(t, "policies"), newNamespace(t, "monitoring")
	shop := request{address: tenant.shop()}
	monitoring.backend("prometheus", "v1")
	installed.backend("neighbour", "v1")
	t.Cleanup(func() { installed.kubectl("delete", "deployment,service", "neighbour", "--wait=false") })
	pods := map[string]string{
		"tenant": tenant.podAddresses("app=shop")[0], "monitoring": monitoring.podAddresses("app=prometheus")[0],
		"neighbour": installed.podAddresses("app=neighbour")[0], "gateway": shop.address,
		"operator": installed.podAddresses(operatorPod)[0], "shard": installed.podAddresses(shardPod)[0],
	}
	connections := 0
	connects := func(from, to string, port int, want string) {
		t.Helper()
		eventually(t, fmt.Sprintf("from %s to port %d of %s", from, port, to), want, func() string {
			return fetch(fmt.Sprintf("http://%s:8080/dial?to=%s:%d", pods[from], pods[to], port))
		})
		connections++
	}
	connects("tenant", "operator", 7002, "open")
	enforcePolicies(t)
	connects("tenant", "gateway", 80, "open")
	for _, port := range []int{7000, 7001, 7002, 15008} {
		connects("tenant", "operator", port, "dropped")
	}
	connects("tenant", "shard", 7002, "dropped")
	connects("monitoring", "shard", 7002, "dropped")
	connects("neighbour", "operator", 7002, "open")
	connects("neighbour", "operator", 7001, "dropped")
	// The policies allow the port of Istio's ambient mode. Without Istio, nothing listens there.
	connects("tenant", "shard", 15008, "refused")
	connects("neighbour", "operator", 15008, "refused")
	setValues(t, "networkPolicy: {adminFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]}")
	connects("monitoring", "shard", 7002, "open")
	connects("monitoring", "operator", 7002, "open")

	// New pods need new connections: to the API server, to DNS, between the replicas, and from the shards.
	startsAgain := func(route string) {
		installed.deletePods("--selector", operatorPod)
		tenant.apply(routeManifest(route, "web"))
		responds(t, request{address: shop.address, url: "http://" + route + ".example.com/"}, "v1")
		installed.kubectl("rollout", "status", "statefulset/shardway-operator")
	}
	startsAgain("default")
	setValues(t, snippet(t, "egress"))
	startsAgain("egress")
	result(t, "%d connections are allowed or dropped as documented: a tenant reaches Gateways, but no port of the operator and no admin port; 15008 is allowed. "+
		"New replicas start and deliver a change, with the defaults and with restricted egress.", connections)
}

func enforcePolicies(t *testing.T) {
	check(t, show(cluster("load-image", "kube-network-policies:dev", built("kube-network-policies"))))
	own := newNamespace(t, "enforcer")
	own.apply(enforcer)
	t.Cleanup(func() { own.kubectl("delete", "clusterrolebinding", "enforcer") })
	own.wait("condition=Ready", "pod/enforcer")
	// The program's own rule needs the queue of nftables, which some kernels lack. This one sends it the first packet of each connection.
	rule := func(action string) {
		run(t, "iptables", "-t", "mangle", action, "POSTROUTING", "-s", "10.244.0.0/16", "-m", "addrtype", "!", "--src-type", "LOCAL",
			"-m", "conntrack", "--ctstate", "NEW", "-j", "NFQUEUE", "--queue-num", "98")
	}
	rule("-I")
	t.Cleanup(func() { rule("-D") })
}
