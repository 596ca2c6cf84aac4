package main

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestGatekeeper(t *testing.T) {
	templates, constraints := parseFiles(t, "testdata/gatekeeper/*.yaml"), parseFiles(t, "testdata/constraints.yaml")
	violations := func(objects []object) string {
		documents := ""
		for _, one := range slices.Concat(templates, constraints, objects) {
			documents += "---\n" + toJSON(one) + "\n"
		}
		// gator exits with 1 if there is a violation.
		output, err := try("", built("gator"), "--output=json", "--filename", temporary(t, "all.yaml", documents))
		if output == "" {
			check(t, err)
		}
		var found []string
		for _, one := range items(parse(t, `{"results": `+output+"}")[0], "results") {
			if violating := at(one, "violatingObject").(object); id(violating) != "Service/kubernetes" {
				t.Logf("%s: %s", id(violating), one["msg"])
				found = append(found, field(one, "constraint.kind")+" "+field(violating, "kind"))
			}
		}
		return summary(found)
	}
	// Each cluster has this Service without a selector.
	apiServer := parse(t, "{apiVersion: v1, kind: Service, metadata: {name: kubernetes, namespace: default}, spec: {ports: [{port: 443}]}}")
	expect(t, "violations with the defaults", "K8sBlockLoadBalancer Service, K8sRequiredResources Pod, K8sUniqueServiceSelector Service",
		violations(append(installedObjects(t, ""), apiServer...)))

	exemption := parse(t, snippet(t, "gatekeeper"))[0]
	for _, one := range slices.Concat(ofKind(constraints, "K8sUniqueServiceSelector"), ofKind(constraints, "K8sBlockLoadBalancer")) {
		one["spec"] = exemption["spec"]
	}
	objects := append(installedObjects(t, snippet(t, "policy-values")), apiServer...)
	expect(t, "violations with the snippets", "", violations(objects))
	result(t, "%d of %d policies pass with the defaults. A Gateway's Service is a LoadBalancer without a selector, "+
		"and pods have no CPU limit. "+
		"With the snippets of the guide, all pass.", len(constraints)-3, len(constraints))
}

func TestKyverno(t *testing.T) {
	podSecurity := run(t, built("helm"), "template", toolFile("kyverno", "charts/kyverno-policies"),
		"--kube-version=1.36.0", "--set=podSecurityStandard=restricted,policyType=ClusterPolicy,kyvernoVersion=v1.19.0")
	policies := append(parse(t, podSecurity), parseFiles(t, "testdata/kyverno/*.yaml")...)
	// The policy for emptyDirs has no result for pods that pass.
	control := parse(t, `{apiVersion: v1, kind: Pod, metadata: {name: control}, spec: {volumes: [{name: a, emptyDir: {}}],
  containers: [{name: a, image: a, volumeMounts: [{name: a, mountPath: /a}]}]}}`)
	failures := func(exceptions []object) string {
		var found []string
		applied := map[string]bool{}
		for line := range strings.Lines(pipe(t, toList(slices.Concat(policies, exceptions, control, installedObjects(t, ""))), built("kyverno"))) {
			columns := strings.Split(line, "\t")
			applied[columns[1]] = true
			if columns[0] != "pass" && columns[0] != "skip" && columns[2] != "Pod/control" {
				t.Log(strings.TrimSpace(line))
				found = append(found, columns[1]+" "+strings.Split(columns[2], "/")[0])
			}
		}
		for _, policy := range policies {
			expect(t, id(policy)+" has a result", true, applied[field(policy, "metadata.name")])
		}
		return summary(found)
	}
	expect(t, "failures with the defaults", "no-loadbalancer-service Service, restrict-secret-role-verbs ClusterRole, restrict-secret-role-verbs Role",
		failures(nil))
	expect(t, "failures with the exceptions", "", failures(parse(t, snippet(t, "kyverno"))))
	result(t, "%d of %d policies pass with the defaults. The operator reads Secrets, and a Gateway's Service is a LoadBalancer. "+
		"With the exceptions of the guide, all pass.", len(policies)-2, len(policies))
}

// installedObjects returns the objects of the chart, those that the operator creates, and their pods.
func installedObjects(t *testing.T, values string) []object {
	objects := parse(t, run(t, built("helm"), "template", "shardway", chart(), "--namespace", system, "--set=crds.enabled=false",
		"--kube-version=1.36.0",
		"--api-versions=gateway.networking.k8s.io/v1,gateway.networking.k8s.io/v1/GatewayClass", "--values", temporary(t, "values.yaml", values)))
	// The operator's unit tests compare these files with what it creates.
	for _, name := range []string{"stateful_set", "headless_service", "service"} {
		golden := parseFiles(t, filepath.Join(root, "operator/sources/infrastructure/src/snapshots", name+".snap"))[1]
		if container, found := at(golden, "spec.template.spec.containers.0").(object); found {
			// The operator copies them from the ShardPool.
			container["resources"] = at(ofKind(objects, "ShardPool")[0], "spec.resources")
		}
		objects = append(objects, golden)
	}
	// The API server sets defaults before it calls a policy engine.
	for _, service := range ofKind(objects, "Service") {
		service["spec"].(object)["type"] = cmp.Or(field(service, "spec.type"), "ClusterIP")
	}
	for _, set := range ofKind(objects, "StatefulSet") {
		metadata := maps.Clone(at(set, "spec.template.metadata").(object))
		metadata["name"], metadata["namespace"] = field(set, "metadata.name")+"-0", system
		objects = append(objects, object{"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": at(set, "spec.template.spec")})
	}
	expect(t, "pods", 2, len(ofKind(objects, "Pod")))
	return objects
}

func summary(lines []string) string {
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), ", ")
}
