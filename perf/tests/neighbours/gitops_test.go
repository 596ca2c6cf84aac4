package main

import (
	"fmt"
	"testing"
)

func TestGitOps(t *testing.T) {
	installed := namespace{t, system}
	values := releaseValues(t)
	// Like Argo CD, without access to the cluster.
	render := func(more string) string {
		return run(t, "helm", "template", "shardway", chart(), "--namespace", system, "--include-crds", "--kube-version=1.36.0", "--values", values,
			"--api-versions=gateway.networking.k8s.io/v1,gateway.networking.k8s.io/v1/GatewayClass", "--values", temporary(t, "values.yaml", more))
	}
	// kubectl exits with 1 if a server-side dry run changes an object.
	diff := func(manifests string) string {
		output, err := try(manifests, "kubectl", "diff", "--server-side", "--force-conflicts", "--filename=-")
		if output == "" {
			check(t, err)
		}
		return output
	}
	manifests := render("")
	expect(t, "a second rendering is equal", true, manifests == render(""))
	expect(t, "the difference after a dry run", "", diff(manifests))

	// Argo CD's default diff runs in the client. It reports fields that the API server drops or rewrites.
	objects, live := parse(t, manifests), parse(t, pipe(t, manifests, "kubectl", "get", "--output=json", "--filename=-"))
	for number, one := range objects {
		contains(t, id(one), one, live[number])
	}
	for _, path := range []string{"apiVersion", "kind"} {
		path = "spec.volumeClaimTemplates.0." + path
		expect(t, path, field(ofKind(live, "StatefulSet")[0], path), field(ofKind(objects, "StatefulSet")[0], path))
	}

	script := temporary(t, "health.lua", at(parse(t, snippet(t, "argo-cd"))[0], "data").(object)["resource.customizations.health.shardway.dev_ShardPool"].(string))
	becomes := func(verdicts string) {
		t.Helper()
		eventually(t, "the verdicts of Argo CD and kstatus", verdicts, func() string {
			pool := installed.get("shardpool/default")[0]
			return health(t, pool, "lua", script) + " " + health(t, pool, "kstatus")
		})
	}
	becomes("Healthy Current")
	// The quota keeps the pool in the state of a scale-out.
	installed.kubectl("create", "quota", "pods", "--hard=pods=5")
	installed.wait("jsonpath={.status.used.pods}", "quota/pods")
	installed.kubectl("scale", "shardpool/default", "--replicas=3")
	t.Cleanup(func() {
		installed.kubectl("scale", "shardpool/default", "--replicas=2")
		installed.kubectl("delete", "quota/pods", "--ignore-not-found")
	})
	becomes("Progressing InProgress")
	expect(t, "with pool.shards, a sync reverts the scale", true, diff(manifests) != "")
	expect(t, "the difference without pool.shards", "", diff(render(snippet(t, "gitops-values"))))
	installed.kubectl("scale", "shardpool/default", "--replicas=2")
	becomes("Healthy Current")
	installed.kubectl("patch", "shardpool/default", "--type=merge", "--patch", `{"spec": {"affinity": {"nodeAffinity": "wrong"}}}`)
	t.Cleanup(func() {
		installed.kubectl("patch", "shardpool/default", "--type=merge", "--patch", `{"spec": {"affinity": null}}`)
	})
	becomes("Degraded InProgress")
	result(t, "%d objects have no difference, by a server-side dry run and field by field. With `pool.shards: null`, a scaled pool has none either. "+
		"Our script for Argo CD reports a ShardPool as Healthy, Progressing and Degraded.", len(objects))
}

// contains checks that each field of `wanted` has the same value in `live`.
func contains(t *testing.T, path string, wanted, live any) {
	t.Helper()
	switch wanted := wanted.(type) {
	case nil:
	case object:
		fields, _ := live.(object)
		for key, value := range wanted {
			contains(t, path+"."+key, value, fields[key])
		}
	case []any:
		list, _ := live.([]any)
		expect(t, "the length of "+path, len(wanted), len(list))
		for number := range min(len(wanted), len(list)) {
			contains(t, fmt.Sprint(path, ".", number), wanted[number], list[number])
		}
	default:
		expect(t, path, any(wanted), live)
	}
}
