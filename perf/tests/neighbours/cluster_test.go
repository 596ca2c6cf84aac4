package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	system      = "shardway-system"
	node        = "10.99.0.1"
	operatorPod = "app.kubernetes.io/component=operator"
	shardPod    = "app.kubernetes.io/name=shardway-shard"
)

func chart() string {
	return filepath.Join(root, "helm/shardway")
}

// A namespace of the cluster.
type namespace struct {
	t    *testing.T
	name string
}

// newNamespace creates a namespace that exists until the end of the test.
func newNamespace(t *testing.T, name string) namespace {
	t.Helper()
	// A previous test does not wait for the deletion.
	run(t, "kubectl", "delete", "namespace", name, "--ignore-not-found")
	run(t, "kubectl", "create", "namespace", name)
	t.Cleanup(func() {
		if t.Failed() {
			state, _ := try("", "kubectl", "get", "gateways,pods", "--namespace", name)
			warnings, _ := try("", "kubectl", "events", "--types=Warning", "--namespace", name)
			t.Log(state + "\n" + warnings)
		}
		_, _ = try("", "kubectl", "delete", "namespace", name, "--wait=false")
	})
	return namespace{t, name}
}

func (n namespace) kubectl(arguments ...string) string {
	n.t.Helper()
	return run(n.t, "kubectl", append([]string{"--namespace", n.name}, arguments...)...)
}

func (n namespace) apply(manifests string) {
	n.t.Helper()
	pipe(n.t, manifests, "kubectl", "--namespace", n.name, "apply", "--server-side", "--force-conflicts", "--filename=-")
}

// get returns no objects if they do not exist.
func (n namespace) get(arguments ...string) []object {
	n.t.Helper()
	return parse(n.t, n.kubectl(append([]string{"get", "--ignore-not-found", "--output=json"}, arguments...)...))
}

// field returns a field of one object, or "".
func (n namespace) field(name, path string) string {
	n.t.Helper()
	for _, one := range n.get(name) {
		return field(one, path)
	}
	return ""
}

func (n namespace) wait(condition string, arguments ...string) {
	n.t.Helper()
	n.kubectl(append([]string{"wait", "--for", condition, "--timeout", deadline.String()}, arguments...)...)
}

// gateway creates the Gateway "web" with an HTTP listener, and returns its address.
func (n namespace) gateway() string {
	n.t.Helper()
	n.apply(gatewayManifest("web", ""))
	return n.address("web")
}

func (n namespace) address(gateway string) string {
	n.t.Helper()
	n.wait("condition=Programmed", "gateway/"+gateway)
	return n.field("gateway/"+gateway, "status.addresses.0.value")
}

func gatewayManifest(name, more string) string {
	return fmt.Sprintf(`---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: %s}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
  %s
`, name, more)
}

// routeManifest returns a route from NAME.example.com to the Service "shop".
func routeManifest(name, gateway string) string {
	return fmt.Sprintf(`---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: %[1]s}
spec:
  parentRefs: [{name: %s}]
  hostnames: [%[1]s.example.com]
  rules: [{backendRefs: [{name: shop, port: 80}]}]
`, name, gateway)
}

// shop serves shop.example.com with version v1 of the backend, and returns the address of its Gateway.
func (n namespace) shop() string {
	n.t.Helper()
	n.backend("shop", "v1")
	n.apply(routeManifest("shop", "web"))
	address := n.gateway()
	responds(n.t, request{address: address}, "v1")
	return address
}

var backendImage = sync.OnceValue(func() error { return show(cluster("load-image", "backend:dev", built("backend"))) })

// backend creates a Deployment and a Service.
func (n namespace) backend(name, version string) {
	n.t.Helper()
	n.deployment(name, version)
	n.apply(fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata: {name: %[1]s}\nspec: {selector: {app: %[1]s}, ports: [{port: 80, targetPort: 8080}]}", name))
	n.wait("condition=Available", "deployment/"+name)
}

func (n namespace) deployment(name, version string) {
	n.t.Helper()
	check(n.t, backendImage())
	n.apply(fmt.Sprintf(`
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      containers:
      - name: backend
        image: backend:dev
        env: [{name: VERSION, value: %s}]
        ports: [{containerPort: 8080}]
        readinessProbe: {httpGet: {path: /count, port: 8080}, periodSeconds: 2, timeoutSeconds: 10}
        securityContext:
          {runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
`, name, version))
}

// podAddresses returns the IP addresses of the pods with a label.
func (n namespace) podAddresses(selector string) []string {
	n.t.Helper()
	return strings.Fields(n.kubectl("get", "pods", "--selector", selector, "--output=jsonpath={.items[*].status.podIP}"))
}

// deletePods waits until the selected pods are gone. kubectl's own wait can last forever if a StatefulSet creates a pod with the same name.
func (n namespace) deletePods(selector ...string) {
	n.t.Helper()
	uids := func() []string {
		return strings.Fields(n.kubectl(append([]string{"get", "pods", "--output=jsonpath={.items[*].metadata.uid}"}, selector...)...))
	}
	old := uids()
	n.kubectl(append([]string{"delete", "pods", "--wait=false"}, selector...)...)
	eventually(n.t, "an old pod exists", false, func() bool {
		return slices.ContainsFunc(uids(), func(uid string) bool { return slices.Contains(old, uid) })
	})
}

// setValues changes values of the release until the end of the test.
func setValues(t *testing.T, values string) {
	t.Helper()
	upgrade := func(arguments ...string) {
		run(t, "helm", append([]string{"upgrade", "shardway", chart(), "--namespace", system, "--reset-values", "--wait"}, arguments...)...)
	}
	before := releaseValues(t)
	t.Cleanup(func() { upgrade("--values", before) })
	upgrade("--values", before, "--values", temporary(t, "values.yaml", values))
}

// releaseValues returns a file with the values that the installation has set.
func releaseValues(t *testing.T) string {
	return temporary(t, "values.yaml", run(t, "helm", "get", "values", "shardway", "--namespace", system, "--output=yaml"))
}

// applyCRDs creates CRDs and waits until the API server serves them.
func applyCRDs(t *testing.T, files ...string) {
	t.Helper()
	arguments := []string{"--filename", strings.Join(files, ",")}
	run(t, "kubectl", append([]string{"apply", "--server-side"}, arguments...)...)
	run(t, "kubectl", append([]string{"wait", "--for=condition=Established", "--timeout", deadline.String()}, arguments...)...)
}

// leader waits until a replica of the operator leads, and returns the name of its pod.
func leader(t *testing.T) (name string) {
	t.Helper()
	eventually(t, "a replica leads", true, func() bool {
		for _, pod := range (namespace{t, system}).get("pods", "--selector", operatorPod) {
			if strings.Contains(fetch("http://"+field(pod, "status.podIP")+":7002/metrics"), "\nshardway_leader 1") {
				name = field(pod, "metadata.name")
				return true
			}
		}
		return false
	})
	return name
}
