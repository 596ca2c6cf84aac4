package main

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const ingressIssuer = `
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: pebble}
spec:
  acme:
    server: https://localhost:14000/dir
    skipTLSVerify: true
    privateKeySecretRef: {name: pebble-account}
    solvers: [{http01: {ingress: {ingressClassName: nginx}}}]
`

// siteManifest returns the Ingresses of NAME.example.org. The ConfigMap of ingress-nginx restricts /admin; the other paths override it.
// The domain is its own, because other tests leave reserved names in the cluster.
//
// Only one Ingress publishes the name. Two statuses cannot change at once, so the record would sometimes have both addresses.
func siteManifest(name string) string {
	return ingressIssuer + fmt.Sprintf(`---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: admin, labels: {dns: none}}
spec:
  ingressClassName: nginx
  rules: [{host: %[1]s.example.org, http: {paths: [{path: /admin, pathType: Prefix, backend: {service: {name: %[1]s, port: {number: 80}}}}]}}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: %[1]s
  annotations: {cert-manager.io/issuer: pebble, nginx.ingress.kubernetes.io/whitelist-source-range: 0.0.0.0/0}
spec:
  ingressClassName: nginx
  tls: [{hosts: [%[1]s.example.org], secretName: %[1]s-tls}]
  rules: [{host: %[1]s.example.org, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: %[1]s, port: {number: 80}}}}]}}]
`, name)
}

func TestIngress(t *testing.T) {
	installed, step := namespace{t, system}, ingressGuide(t, "adopt", "replay", "switch", "go back", "compare", "hand over", "remove", "convert", "delete")
	// These undo the commands of the guide.
	setValues(t, "{}")
	t.Cleanup(func() { installed.kubectl("delete", "configmap/ingress-nginx-controller", "--ignore-not-found") })
	installCertManager(t)
	nginx := installNginx(t)
	shop, blog, wiki := newNamespace(t, "shop"), newNamespace(t, "blog"), newNamespace(t, "wiki")
	wiki.backend("wiki", "v3")
	wiki.apply(siteManifest("wiki"))
	shop.backend("shop", "v1")
	blog.backend("blog", "v2")
	shop.apply(siteManifest("shop"))

	// external-dns reads all namespaces, and that of the previous test has a route for the same host until its pods are gone.
	eventually(t, "routes of previous tests", "", func() string { return run(t, "kubectl", "get", "httproutes", "--all-namespaces", "--output=name") })
	roots := startPebble(t, nginx)
	startCertManager(t, gatewayFlags)
	dns := start(t, built("external-dns"), "--source=ingress", "--source=gateway-httproute", "--policy=sync", "--label-filter=dns!=none",
		"--provider=inmemory", "--inmemory-zone=example.org", "--kubeconfig", os.Getenv("KUBECONFIG")).log
	site := func(name, path string) request {
		return request{url: "https://" + name + ".example.org" + path, roots: roots, resolve: func() string {
			all := published(dns, name)
			return all[strings.LastIndex(all, " ")+1:]
		}}
	}
	public, admin := site("shop", "/"), site("shop", "/admin")
	responds(t, public, "v1")
	responds(t, site("wiki", "/"), "v3")
	stopWiki := traffic(t, site("wiki", "/"))
	// A watch also shows a status that the other controller overwrites at once.
	watch := start(t, "kubectl", "get", "ingresses", "--namespace=shop", "--watch",
		`--output=jsonpath=[{.metadata.name}={.status.loadBalancer.ingress[*].ip}]`).log
	expectStatuses := func(what, want string) {
		t.Helper()
		for _, name := range []string{"shop", "admin"} {
			var addresses []string
			for _, match := range regexp.MustCompile(`\[`+name+`=(.*?)\]`).FindAllStringSubmatch(read(t, watch), -1) {
				addresses = append(addresses, cmp.Or(match[1], "none"))
			}
			expect(t, name+": "+what, want, changes(addresses))
		}
	}
	stopPublic := traffic(t, public)
	stopAdmin := trafficWith(t, admin, func(got response) bool { return strings.HasPrefix(got.outcome, "403") })
	// Clients can reach Shardway before it is published, and before it has read everything.
	early, found := admin, ""
	early.resolve = func() string {
		if found == "" {
			found, _ = try("", "kubectl", "get", "gateway/shared-nginx", "--namespace", system, "--output=jsonpath={.status.addresses[0].value}")
		}
		return found
	}
	stopEarly := trafficWith(t, early, func(got response) bool { return got.body == nil })

	step("adopt")
	step("replay")
	shardway, history := installed.address("shared-nginx"), nginx
	expect(t, "Shardway has written to an adopted Ingress", false,
		strings.Contains(shop.kubectl("get", "ingresses", "--output=jsonpath={.items[*].metadata.managedFields[*].manager}"), "shardway"))
	for _, move := range [][2]string{{"switch", shardway}, {"go back", nginx}, {"switch", shardway}} {
		step(move[0])
		eventually(t, "the record", move[1], public.resolve)
		expect(t, "responses", "v1", public.outcomes())
		history += " " + move[1]
	}
	stopEarly()
	step("compare")
	expectStatuses("statuses while only one host is switched", nginx)
	expect(t, "records of the other host", nginx, published(dns, "wiki"))
	step("hand over")
	eventually(t, "the record of the other host", shardway, site("wiki", "/").resolve)
	for _, one := range []namespace{shop, wiki} {
		eventually(t, "the statuses", shardway+" "+shardway, func() string {
			return one.kubectl("get", "ingresses", "--output=jsonpath={.items[*].status.loadBalancer.ingress[*].ip}")
		})
	}
	step("remove")
	namespace{t, "ingress-nginx"}.wait("delete", "pods", "--all")

	versions := func() string {
		return shop.kubectl("get", "ingresses", "--output=jsonpath={.items[*].metadata.resourceVersion}")
	}
	before := versions()
	check(t, show(cluster("kill-container", system, leader(t), "operator")))
	// A new host needs the new leader, and its challenge can pass only through Shardway.
	answer, err := http.Post("http://127.0.0.1:8055/set-default-ipv4", "", strings.NewReader(toJSON(object{"ip": shardway})))
	check(t, err)
	answer.Body.Close()
	blog.apply(siteManifest("blog"))
	responds(t, site("blog", "/"), "v2")
	expect(t, "versions of the Ingresses after the leader was killed", before, versions())
	shop.renew("shop-tls", public)

	blog.kubectl("annotate", "ingress/blog", "nginx.ingress.kubernetes.io/auth-type=digest")
	eventually(t, "an Event names the annotation and the remedy", true, func() bool {
		events := blog.kubectl("events", "--for=ingress/blog", "--types=Warning")
		return regexp.MustCompile(`SettingRefused.*auth-type.*shardway\.dev/ignore-annotations`).MatchString(events)
	})
	eventually(t, "the refused path answers 503", true, func() bool { return strings.HasPrefix(site("blog", "/").send().outcome, "503") })
	blog.kubectl("annotate", "ingress/blog", "shardway.dev/ignore-annotations=auth-type")
	responds(t, site("blog", "/"), "v2")

	eventually(t, "Ingresses after the challenge", 2, func() int { return len(shop.get("ingresses")) })
	step("convert")
	step("delete")
	shop.renew("shop-tls", public)
	eventually(t, "Ingresses after the challenge", 0, func() int { return len(shop.get("ingresses")) })
	expect(t, "responses without Ingresses", "v1", public.outcomes())
	expect(t, "the redirect", "308", request{address: shardway, url: "http://shop.example.org/"}.outcomes())
	expectStatuses("all statuses", nginx+" "+shardway)
	expect(t, "all records of the other host", nginx+" "+shardway, published(dns, "wiki"))
	expect(t, "all records", history, published(dns, "shop"))
	expect(t, "deleted records", "", regexp.MustCompile("DELETE: .*").FindString(read(t, dns)))
	result(t, "Survey, adopt, replay, switch one host, go back, switch, compare, hand over, remove, a killed leader, and the move to the Gateway API: "+
		"0 of %d HTTPS requests to the published addresses failed, and the ConfigMap's restriction refused %d of %[2]d. A record changed only when its host moved. "+
		"The Ingress solver gets a first certificate and two renewals through Shardway. A refused annotation has an Event.", stopPublic()+stopWiki(), stopAdmin())
}

// ingressGuide gives names to all `bash` blocks of docs/ingress.md, and returns a function that runs one.
func ingressGuide(t *testing.T, names ...string) func(string) {
	blocks := slices.DeleteFunc(codeBlock.FindAllStringSubmatch(read(t, filepath.Join(root, "docs/ingress.md")), -1),
		func(block []string) bool { return block[1] != "bash" })
	if len(blocks) != len(names) {
		t.Fatalf("docs/ingress.md has %d bash blocks, but the test knows %q", len(blocks), names)
	}
	folder := t.TempDir()
	return func(name string) {
		t.Helper()
		t.Log(time.Now().Format(time.TimeOnly), name)
		command := exec.Command("bash", "-euo", "pipefail", "-c", blocks[slices.Index(names, name)][3])
		command.Dir, command.Env = folder, append(os.Environ(), "CHART="+chart())
		check(t, show(command))
	}
}

// installNginx installs the stand-in for ingress-nginx, and returns its address.
func installNginx(t *testing.T) string {
	nginx, err := exec.LookPath("nginx")
	if err != nil {
		t.Fatal("this test needs nginx; run `apt-get install nginx`")
	}
	check(t, show(cluster("load-image", "ingress-nginx:dev", built("ingress-nginx"), nginx)))
	release := newNamespace(t, "ingress-nginx")
	t.Cleanup(func() {
		run(t, "helm", "uninstall", "ingress-nginx", "--namespace", release.name, "--ignore-not-found")
	})
	run(t, "helm", "install", "ingress-nginx", filepath.Join(source, "ingress-nginx/chart"), "--namespace", release.name, "--wait")
	return release.field("service/ingress-nginx-controller", "status.loadBalancer.ingress.0.ip")
}

// published returns the addresses that NAME.example.org has had, from the log of external-dns.
func published(log, name string) string {
	// Without the log, requests fail.
	text, _ := os.ReadFile(log)
	var addresses []string
	for _, match := range regexp.MustCompile(`(?:CREATE|UPDATE \(new\)): `+name+`\.example\.org \d+ IN A +(\S+)`).FindAllSubmatch(text, -1) {
		addresses = append(addresses, string(match[1]))
	}
	return changes(addresses)
}

// changes joins values, without direct repetitions.
func changes(values []string) string {
	return strings.Join(slices.Compact(values), " ")
}
