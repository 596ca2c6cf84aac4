package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

const otherKinds = `
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: kinds}
spec:
  gatewayClassName: shardway
  allowedListeners: {namespaces: {from: Same}}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: tls, port: 443, protocol: TLS, tls: {mode: Passthrough}}
  - {name: tcp, port: 5432, protocol: TCP}
  - {name: udp, port: 5353, protocol: UDP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {name: more}
spec: {parentRef: {name: kinds}, listeners: [{name: more, port: 8080, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: set}
spec: {parentRefs: [{kind: ListenerSet, name: more}], hostnames: [set.example.com], rules: [{backendRefs: [{name: shop, port: 80}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: grpc}
spec: {parentRefs: [{name: kinds}], hostnames: [grpc.example.com], rules: [{backendRefs: [{name: shop, port: 80}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata: {name: tls}
spec: {parentRefs: [{name: kinds}], hostnames: [tls.example.com], rules: [{backendRefs: [{name: shop, port: 80}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: UDPRoute
metadata: {name: udp, annotations: {external-dns.kubernetes.io/hostname: udp.example.com}}
spec: {parentRefs: [{name: kinds}], rules: [{backendRefs: [{name: shop, port: 80}]}]}
`

func TestExternalDNS(t *testing.T) {
	const gateways, leaderChanges = 20, 6
	tenant := newNamespace(t, "dns")
	tenant.backend("shop", "v1")
	manifests := otherKinds + "---\n" + strings.Replace(snippet(t, "external-dns-tcp"), "name: web", "name: kinds", 1)
	gatewayOf := map[string]string{"set": "kinds", "grpc": "kinds", "tls": "kinds", "db": "kinds", "udp": "kinds"}
	for number := range gateways {
		name := fmt.Sprint("g", number)
		manifests += gatewayManifest(name, "") + routeManifest(name, name)
		gatewayOf[name] = name
	}
	tenant.apply(manifests)
	tenant.wait("condition=Programmed", "gateways", "--all")
	addresses := map[string]string{}
	for _, gateway := range tenant.get("gateways") {
		addresses[field(gateway, "metadata.name")] = field(gateway, "status.addresses.0.value")
	}
	var want []string
	for name, gateway := range gatewayOf {
		want = append(want, name+" "+addresses[gateway])
	}

	flags := append(strings.Fields(snippet(t, "external-dns")), "--provider=inmemory", "--inmemory-zone=example.com",
		"--kubeconfig", os.Getenv("KUBECONFIG"), "--namespace", tenant.name)
	log := start(t, built("external-dns"), flags...).log
	records := func(change string) string {
		var found []string
		for _, match := range regexp.MustCompile(change+`: (\w+)\.example\.com \d+ IN A +(\S+)`).FindAllStringSubmatch(read(t, log), -1) {
			found = append(found, match[1]+" "+match[2])
		}
		return summary(found)
	}
	eventually(t, "created records", summary(want), func() string { return records("CREATE") })
	responds(t, request{address: addresses["g0"], url: "http://g0.example.com/"}, "v1")

	// Mistakes in routes that are served must not remove their names.
	refuseRule := func(route, otherRules string) {
		const filter = `filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: ["not a name"]}}]`
		tenant.apply(strings.Replace(routeManifest(route, route), "{backendRefs", otherRules+"{"+filter+", backendRefs", 1))
	}
	tenant.apply(strings.Replace(routeManifest("g1", "g1"), "name: shop", "name: missing", 1))
	tenant.wait(`jsonpath={.status.parents[0].conditions[?(@.type=="ResolvedRefs")].status}=False`, "httproute/g1")
	refuseRule("g2", "{matches: [{path: {value: /other}}], backendRefs: [{name: shop, port: 80}]}, ")
	tenant.wait(`jsonpath={.status.parents[0].conditions[?(@.type=="PartiallyInvalid")].status}=True`, "httproute/g2")
	for change := range leaderChanges {
		name := leader(t)
		if change%2 == 0 {
			namespace{t, system}.deletePods("--field-selector", "metadata.name="+name)
		} else {
			check(t, show(cluster("kill-container", system, name, "operator")))
		}
		// When external-dns has the record of a new route, it has also seen the first statuses of the new leader.
		route := fmt.Sprint("after", change)
		tenant.apply(routeManifest(route, "g0"))
		eventually(t, "the record of a new route", true, func() bool { return strings.Contains(records("CREATE"), route) })
		namespace{t, system}.kubectl("rollout", "status", "statefulset/shardway-operator")
	}
	expect(t, "updated records", "", records(`UPDATE \(new\)`))
	expect(t, "deleted records", "", records("DELETE"))

	// A route without a valid rule stays accepted while its last version is served.
	refuseRule("g3", "")
	tenant.wait(`jsonpath={.status.parents[0].conditions[?(@.type=="PartiallyInvalid")].status}=True`, "httproute/g3")
	// When external-dns deletes this record, it has also seen the status of g3. This also shows that the test sees a deletion.
	tenant.kubectl("delete", "httproute/g4")
	eventually(t, "the record of a deleted route is deleted", true, func() bool { return strings.Contains(records("DELETE"), "g4 ") })
	expect(t, "deleted records", "g4 "+addresses["g4"], records("DELETE"))
	expect(t, "the route without a valid rule", "v1", request{address: addresses["g3"], url: "http://g3.example.com/"}.outcomes())
	result(t, "%d records of %d Gateways, for all five kinds of routes and a ListenerSet. No record changed in %d leader changes (deleted and killed), "+
		"or after a missing backend or one invalid rule of two. "+
		"A route without a valid rule keeps its record while its last version is served.", len(want), gateways+1, leaderChanges)
}
