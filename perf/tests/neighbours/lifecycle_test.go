package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The previous chart until the repository has a tag.
const firstChart = "d9fb224"

func TestUpgrade(t *testing.T) {
	installed, values := namespace{t, system}, releaseValues(t)
	previous, err := try("", "git", "-C", root, "describe", "--tags", "--abbrev=0", "--match=v*", "HEAD^")
	if err != nil {
		previous = firstChart
	}
	folder := t.TempDir()
	run(t, "git", "-C", root, "archive", "--output", filepath.Join(folder, "chart.tar"), previous+":helm/shardway")
	run(t, "tar", "--directory", folder, "--extract", "--file", filepath.Join(folder, "chart.tar"))
	check(t, os.Remove(filepath.Join(folder, "chart.tar")))

	// The previous chart creates its own CRDs. Another tag makes the upgrade replace all pods.
	run(t, "helm", "uninstall", "shardway", "--namespace", system, "--wait")
	run(t, "kubectl", "delete", "--filename", filepath.Join(chart(), "charts/crds/crds"))
	installed.wait("delete", "pods,persistentvolumeclaims", "--all")
	check(t, show(cluster("load-own", "--programs", programs)))
	// The previous chart runs the current operator, which needs more rights for the readiness gates of shards.
	installed.kubectl("create", "role", "gates", "--verb=patch,delete", "--resource=pods,pods/status")
	installed.kubectl("create", "rolebinding", "gates", "--role=gates", "--serviceaccount="+system+":shardway-operator")
	t.Cleanup(func() { installed.kubectl("delete", "role,rolebinding", "gates") })
	run(t, "helm", "install", "shardway", folder, "--namespace", system, "--wait", "--set=image.operator.tag=dev,image.shardProxy.tag=dev")
	installed.wait("condition=Ready", "shardpool/default")
	tenant := newNamespace(t, "upgrade")
	shop := request{address: tenant.shop()}
	before := installed.get("pods")

	stop := traffic(t, shop)
	run(t, "helm", "upgrade", "shardway", chart(), "--namespace", system, "--reset-then-reuse-values", "--wait", "--timeout=10m", "--values", values)
	for _, pod := range before {
		eventually(t, id(pod)+" is replaced", true, func() bool { return installed.field(id(pod), "metadata.uid") != field(pod, "metadata.uid") })
	}
	installed.kubectl("rollout", "status", "statefulset/default-shard")
	tenant.apply(routeManifest("new", "web"))
	responds(t, request{address: shop.address, url: "http://new.example.com/"}, "v1")
	sent := stop()
	expect(t, "the address", shop.address, tenant.address("web"))
	for _, crd := range parseFiles(t, filepath.Join(chart(), "charts/crds/crds/*.yaml")) {
		contains(t, id(crd), at(crd, "spec.versions"), at(installed.get(id(crd))[0], "spec.versions"))
	}
	result(t, "From the chart of %s: the CRDs are updated, all %d pods are replaced, and the Gateway keeps its address. 0 of %d requests failed.",
		previous, len(before), sent)
}

func TestUninstall(t *testing.T) {
	tenant := newNamespace(t, "uninstall")
	tenant.shop()
	// All kinds, so that the test also finds an object that a later version adds.
	var kinds []string
	for _, kind := range strings.Fields(run(t, "kubectl", "api-resources", "--verbs=list,delete", "--output=name")) {
		if !strings.HasPrefix(kind, "events") {
			kinds = append(kinds, kind)
		}
	}
	// Kubernetes creates the first two in each namespace, an IPAddress for each Service, and an APIService for each CRD.
	notOurs := regexp.MustCompile(`^(ConfigMap/kube-root-ca.crt|ServiceAccount/default|(IPAddress|APIService|Namespace)/.*)$`)
	remains := func() string {
		var found []string
		for _, one := range parse(t, run(t, "kubectl", "get", strings.Join(kinds, ","), "--all-namespaces", "--output=json")) {
			metadata := one["metadata"].(object)
			place, identity := field(metadata, "namespace"), fmt.Sprint(metadata["name"], metadata["labels"], at(one, "spec.claimRef"))
			isCandidate := place == system || strings.Contains(identity, "shardway") && (place == "" || place == "default" || place == tenant.name)
			if isCandidate && !notOurs.MatchString(id(one)) {
				found = append(found, field(one, "kind"))
			}
		}
		return summary(found)
	}
	run(t, "helm", "uninstall", "shardway", "--namespace", system, "--wait")
	namespace{t, system}.wait("delete", "pods", "--all")
	eventually(t, "kinds that remain", "CustomResourceDefinition, EndpointSlice, Service", remains)
	run(t, "sh", "-ec", snippet(t, "uninstall"))
	kinds = strings.Fields(regexp.MustCompile(`\S+\.shardway\.dev`).ReplaceAllString(strings.Join(kinds, " "), ""))
	eventually(t, "kinds that remain after the commands of the guide", "", remains)
	// No finalizer blocks the tenant.
	tenant.kubectl("delete", "gateways,httproutes", "--all", "--timeout", deadline.String())
	result(t, "Of %d kinds, only Shardway's CRDs and the Services and EndpointSlices of Gateways remain, as documented. Two commands remove them.", len(kinds))
}
