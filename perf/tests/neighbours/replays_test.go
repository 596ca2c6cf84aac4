// These tests do not run their tools. They write the objects that the tools write, and read the fields that they read.

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// The plugin (pkg/plugin/httproute.go) changes weights in place, and appends a named rule for each setHeaderRoute. It writes a prefix as a
// regular expression.
func TestArgoRollouts(t *testing.T) {
	tenant := newNamespace(t, "rollouts")
	tenant.backend("shop-stable", "v1")
	tenant.backend("shop-canary", "v2")
	tenant.apply(snippet(t, "argo-rollouts"))
	shop := request{address: tenant.gateway()}
	responds(t, shop, "v1")
	stop := traffic(t, shop)
	patch := func(operations string) {
		tenant.kubectl("patch", "httproute/shop", "--type=json", "--patch", "["+operations+"]")
	}
	for number, test := range []struct{ kind, pattern, matching, other string }{
		{"Exact", "yes", "yes", "yes2"},
		{"RegularExpression", "team-.*", "team-a", "other"},
		{"RegularExpression", "^v[0-9]+$", "v12", "v12a"},
	} {
		header := fmt.Sprint("x-test-", number)
		patch(fmt.Sprintf(`{"op": "add", "path": "/spec/rules/-", "value": {"name": %[1]q, "backendRefs": [{"name": "shop-canary", "port": 80}],
			"matches": [{"path": {"type": "PathPrefix", "value": "/"}, "headers": [{"name": %[1]q, "type": %q, "value": %q}]}]}}`, header, test.kind, test.pattern))
		responds(t, request{address: shop.address, headers: map[string]string{header: test.matching}}, "v2")
		expect(t, test.other, "v1", request{address: shop.address, headers: map[string]string{header: test.other}}.outcomes())
	}
	for _, step := range []struct {
		weight   int
		versions string
	}{{50, "v1, v2"}, {100, "v2"}, {0, "v1"}} {
		patch(fmt.Sprintf(`{"op": "add", "path": "/spec/rules/0/backendRefs/0/weight", "value": %d},
			{"op": "add", "path": "/spec/rules/0/backendRefs/1/weight", "value": %d}`, 100-step.weight, step.weight))
		responds(t, shop, step.versions)
	}
	result(t, "Weights of 0, 50 and 100, and headers by exact value, prefix and regular expression select the right version. 0 of %d requests failed.", stop())
}

// KEDA (controllers/keda/hpa.go) creates a HorizontalPodAutoscaler for the scaleTargetRef. The cluster has no metrics API, so the minimum is
// what scales here.
func TestKEDA(t *testing.T) {
	installed, tenant, keda := namespace{t, system}, newNamespace(t, "scaled"), newNamespace(t, "keda")
	keda.backend("keda-add-ons-http-interceptor-proxy", "interceptor")
	keda.kubectl("patch", "service/keda-add-ons-http-interceptor-proxy", "--type=json", "--patch", `[{"op": "add", "path": "/spec/ports/0/port", "value": 8080}]`)
	objects := parse(t, snippet(t, "keda-http"))
	tenant.apply(toList(ofKind(objects, "HTTPRoute")))
	keda.apply(strings.Replace(toList(ofKind(objects, "ReferenceGrant")), "team-a", tenant.name, 1))
	shop := request{address: tenant.gateway()}
	responds(t, shop, "interceptor")
	expect(t, "the host, by which the interceptor selects the application", "shop.example.com", field(shop.send().body, "host"))

	stop := traffic(t, shop)
	scaled := parse(t, snippet(t, "keda"))[0]
	installed.apply(fmt.Sprintf(`
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: keda-hpa-shards}
spec:
  scaleTargetRef: %s
  minReplicas: %s
  maxReplicas: %s
  metrics: [{type: External, external: {metric: {name: s0-cron}, target: {type: AverageValue, averageValue: "1"}}}]
`, toJSON(at(scaled, "spec.scaleTargetRef")), field(scaled, "spec.triggers.0.metadata.desiredReplicas"), field(scaled, "spec.maxReplicaCount")))
	t.Cleanup(func() {
		installed.kubectl("delete", "hpa/keda-hpa-shards")
		installed.kubectl("scale", "shardpool/default", "--replicas=2")
		installed.wait("jsonpath={.status.replicas}=2", "shardpool/default")
	})
	installed.wait("jsonpath={.status.readyReplicas}=3", "shardpool/default")
	scale := installed.get("shardpool/default", "--subresource=scale")[0]
	expect(t, "pods of the scale's selector", 3, len(installed.podAddresses(field(scale, "status.selector"))))
	result(t, "Kubernetes's autoscaler scales the pool from 2 to 3 shards. The interceptor in another namespace gets the original host. "+
		"0 of %d requests failed.", stop())
}

// net-gateway-api (pkg/reconciler/ingress) writes a rule for its probe before the rule for traffic. It waits for Accepted, and then probes the
// first address of the Gateway until the backend reports the hash of this route.
func TestKnative(t *testing.T) {
	serving, tenant := newNamespace(t, "knative-serving"), newNamespace(t, "knative")
	tenant.backend("shop-00001", "v1")
	config := parse(t, "list:\n"+field(parse(t, snippet(t, "knative"))[0], "data.external-gateways"))[0]
	_, name, _ := strings.Cut(field(config, "list.0.gateway"), serving.name+"/")
	serving.apply(strings.Replace(gatewayManifest(name, ""), "protocol: HTTP", "protocol: HTTP, allowedRoutes: {namespaces: {from: All}}", 1))
	const backend = `backendRefs:
    - name: shop-00001
      port: 80
      weight: 100
      filters:
      - type: RequestHeaderModifier
        requestHeaderModifier: {set: [{name: Knative-Serving-Namespace, value: knative}, {name: Knative-Serving-Revision, value: shop-00001}]}`
	tenant.apply(fmt.Sprintf(`
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop.example.com}
spec:
  parentRefs: [{name: %s, namespace: knative-serving}]
  hostnames: [shop.example.com]
  rules:
  - matches: [{path: {type: PathPrefix, value: /}, headers: [{name: K-Network-Hash, type: Exact, value: override}]}]
    filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: K-Network-Hash, value: 0a1b}]}}]
    timeouts: {request: 0s}
    %[2]s
  - matches: [{path: {type: PathPrefix, value: /}}]
    timeouts: {request: 0s}
    %[2]s
`, name, backend))
	tenant.wait(`jsonpath={.status.parents[0].conditions[?(@.type=="Accepted")].status}=True`, "httproute/shop.example.com")
	probe := request{address: serving.address(name), url: "http://shop.example.com/healthz",
		headers: map[string]string{"K-Network-Probe": "probe", "K-Network-Hash": "override"}}
	eventually(t, "the hash of the probe", "[0a1b]", func() string { return field(probe.send().body, "headers.K-Network-Hash") })
	// The probe has reached only one shard.
	responds(t, request{address: probe.address}, "v1")
	headers := request{address: probe.address}.send().body["headers"]
	expect(t, "the revision", "[shop-00001]", field(headers, "Knative-Serving-Revision"))
	expect(t, "the hash of another request", "", field(headers, "K-Network-Hash"))
	features := serving.field("gatewayclass/"+field(config, "list.0.class"), "status.supportedFeatures")
	expect(t, "the class has the configured feature", true, strings.Contains(features, field(config, "list.0.supported-features.0")))
	result(t, "The probe gets the hash of its route, and requests get the headers of their revision, with a timeout of 0s.")
}

// Velero (pkg/restore/restore.go, actions/service_action.go) skips objects with its label. It restores the others without status, owners and
// allocated addresses, and Services before custom resources.
func TestVelero(t *testing.T) {
	tenant := newNamespace(t, "velero")
	tenant.shop()
	saved := tenant.get("deployments,services,endpointslices,gateways,httproutes", "--selector=velero.io/exclude-from-backup!=true")
	for _, one := range saved {
		metadata := one["metadata"].(object)
		if labels, _ := metadata["labels"].(object); one["kind"] == "EndpointSlice" {
			expect(t, "the Service of a saved EndpointSlice", "shop", labels["kubernetes.io/service-name"])
		}
		one["metadata"] = object{"name": metadata["name"], "labels": metadata["labels"], "annotations": metadata["annotations"]}
		delete(one, "status")
		if spec, _ := one["spec"].(object); one["kind"] == "Service" {
			delete(spec, "clusterIP")
			delete(spec, "clusterIPs")
			for _, port := range items(spec, "ports") {
				delete(port, "nodePort")
			}
		}
	}
	tenant = newNamespace(t, tenant.name)
	// The slice of the backend is Kubernetes's concern.
	pipe(t, toList(slices.DeleteFunc(saved, func(one object) bool { return one["kind"] == "EndpointSlice" })),
		"kubectl", "create", "--namespace", tenant.name, "--filename=-")
	responds(t, request{address: tenant.address("web")}, "v1")
	eventually(t, "the owner of the Service", tenant.field("gateway/web", "metadata.uid"), func() string {
		return tenant.field("service/shardway-web", "metadata.ownerReferences.0.uid")
	})
	expect(t, "Services", 2, len(tenant.get("services")))
	result(t, "The backup has none of Shardway's EndpointSlices. After the restore, the Gateway owns its Service again and serves.")
}

// cloud-provider-aws (pkg/providers/v1/aws.go) ignores a port without a node port. With the policy Local, it checks /healthz on the
// healthCheckNodePort. Most other clouds do the same.
func TestNodePorts(t *testing.T) {
	tenant := newNamespace(t, "node-ports")
	tenant.shop()
	reaches := func() {
		t.Helper()
		responds(t, request{address: node + ":" + tenant.field("service/shardway-web", "spec.ports.0.nodePort")}, "v1")
	}
	reaches()
	setValues(t, "pool: {service: {externalTrafficPolicy: Local}}")
	tenant.wait("jsonpath={.spec.healthCheckNodePort}", "service/shardway-web")
	check := "http://" + node + ":" + tenant.field("service/shardway-web", "spec.healthCheckNodePort") + "/healthz"
	eventually(t, "the health check finds both shards", true, func() bool { return strings.Contains(fetch(check), `"localEndpoints": 2`) })
	reaches()
	result(t, "The node port of a Gateway responds with both values of `externalTrafficPolicy`. With Local, the health check reports the shards of the node.")
}
