package main

import (
	"strconv"
	"strings"
	"testing"
)

func TestMetalLB(t *testing.T) {
	// Otherwise the cluster's own controller assigns the addresses.
	check(t, show(cluster("stop", "load-balancer")))
	t.Cleanup(func() { check(t, show(cluster("start", "load-balancer"))) })
	installMetalLB(t)
	outside := outsideClient(t)
	setValues(t, snippet(t, "metallb-values"))
	tenant := newNamespace(t, "metallb")
	tenant.backend("shop", "v1")
	tenant.apply(gatewayManifest("any", "") + routeManifest("any", "any") +
		gatewayManifest("fixed", "addresses: [{value: 192.0.2.120}]") + routeManifest("fixed", "fixed") +
		"---\n" + snippet(t, "metallb-gateway") + routeManifest("web", "web"))

	// The client finds each address by ARP, and the backend sees the address of the client.
	reaches := func(name, address string) {
		t.Helper()
		eventually(t, "the client of "+name, "192.0.2.2", func() string {
			text, err := try("", "nsenter", "--net="+outside, "curl", "-sSf", "--max-time", "5", "-H", "Host: "+name+".example.com", "http://"+address)
			if err != nil {
				return err.Error()
			}
			return field(parse(t, text)[0], "headers.X-Forwarded-For.0")
		})
	}
	reaches("any", tenant.address("any"))
	expect(t, "the requested address", "192.0.2.120", tenant.address("fixed"))
	reaches("fixed", "192.0.2.120")
	expect(t, "the first address of the annotation", "192.0.2.130", tenant.address("web"))
	expect(t, "the second address of the annotation", "2001:db8::130", tenant.field("gateway/web", "status.addresses.1.value"))
	reaches("web", "192.0.2.130")
	expect(t, "the node port", "", tenant.field("service/shardway-web", "spec.ports.0.nodePort"))
	result(t, "Gateways get an address from the pool, the one of `spec.addresses`, and an IPv4 and IPv6 pair by annotation. With "+
		"`externalTrafficPolicy: Local` and without node ports, a client reaches each over IPv4, and the backend sees its address.")
}

// installMetalLB applies MetalLB's own manifest, with images of our build.
func installMetalLB(t *testing.T) {
	manifest := toolFile("metallb", "config/manifests/metallb-native.yaml")
	objects := parseFiles(t, manifest)
	for _, workload := range append(ofKind(objects, "Deployment"), ofKind(objects, "DaemonSet")...) {
		container := at(workload, "spec.template.spec.containers.0").(object)
		check(t, show(cluster("load-image", field(container, "image"), built("metallb-"+field(container, "name")))))
		// The programs start slowly without optimisation.
		delete(container, "livenessProbe")
		if container["name"] == "speaker" {
			// As in MetalLB's image.
			container["securityContext"].(object)["runAsUser"] = 0
		}
	}
	t.Cleanup(func() { run(t, "kubectl", "delete", "--ignore-not-found", "--wait=false", "--filename", manifest) })
	pipe(t, toList(objects), "kubectl", "apply", "--server-side", "--filename=-")
	namespace{t, "metallb-system"}.wait("condition=Available", "deployment/controller")
	eventually(t, "MetalLB's webhook accepts the pool", nil, func() error {
		_, err := try(`
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: gateways}
spec: {addresses: [192.0.2.100-192.0.2.150, "2001:db8::100-2001:db8::150"]}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: gateways}
`, "kubectl", "apply", "--namespace=metallb-system", "--filename=-")
		return err
	})
}

// outsideClient connects a new network namespace to the node, and returns its path. It has no name, so nothing remains after the test.
func outsideClient(t *testing.T) string {
	holder := strconv.Itoa(start(t, "unshare", "--net", "sleep", "infinity").Pid)
	path := "/proc/" + holder + "/ns/net"
	eventually(t, "the namespace exists", true, func() bool { return strings.HasPrefix(read(t, "/proc/"+holder+"/comm"), "sleep") })
	run(t, "sh", "-ec", `
		ip link add outside0 type veth peer name eth0 netns $0
		ip address add 192.0.2.1/24 dev outside0
		ip link set outside0 up
		nsenter --net=$1 sh -ec 'ip address add 192.0.2.2/24 dev eth0; ip link set eth0 up'`, holder, path)
	return path
}
