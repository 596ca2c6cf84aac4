package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const healthManifests = `
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: shardway}
spec: {controllerName: shardway.dev/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web, namespace: default}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 18080, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: no-certificate, namespace: default}
spec:
  gatewayClassName: shardway
  listeners: [{name: https, port: 18443, protocol: HTTPS, tls: {certificateRefs: [{name: missing}]}}]
---
apiVersion: v1
kind: Service
metadata: {name: shop, namespace: default, annotations: {shardway.dev/endpoints: "127.0.0.1:9"}}
spec: {ports: [{port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: default}
spec:
  parentRefs: [{name: web}]
  hostnames: [shop.example.com]
  rules: [{backendRefs: [{name: shop, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: no-backend, namespace: default}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: missing, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: api, namespace: default}
spec:
  parentRefs: [{name: web}]
  hostnames: [api.example.com]
  rules: [{backendRefs: [{name: shop, port: 80}]}]
`

func TestHealth(t *testing.T) {
	manifests, data := temporary(t, "all.yaml", healthManifests), t.TempDir()
	start(t, filepath.Join(programs, "operator"), "--source=dir:"+filepath.Dir(manifests), "--data", data, "--shards=1", "--shards-per-gateway=1",
		"--stream=127.0.0.1:0", "--admin=127.0.0.1:0", "--address-range=127.77.1.0/24")
	get := func(name string) object {
		text, err := try("", filepath.Join(programs, "shardway"), "--data", data, "get", name, "-n", "default", "-o", "json")
		if err != nil {
			return object{"error": err.Error()}
		}
		return parse(t, text)[0]
	}
	states := 0
	// The verdicts are those of Argo CD, of our expressions for Flux, and of ours for Crossplane.
	becomes := func(name, verdicts string) {
		t.Helper()
		eventually(t, name, verdicts, func() string { return judge(t, get(name)) })
		states++
	}

	// No shard runs yet.
	becomes("gatewayclass/shardway", "Healthy")
	becomes("gateway/web", "Progressing InProgress false")
	becomes("httproute/shop", "Healthy InProgress")
	expect(t, "kstatus alone, for a Gateway that is not served", "Current", health(t, get("gateway/web"), "kstatus"))

	stream := field(parse(t, read(t, filepath.Join(data, "operator.json")))[0], "stream")
	shard := start(t, filepath.Join(programs, "shard-proxy"), "--operator", stream, "--id=0", "--data", data, "--admin=127.0.0.1:0",
		"--target-address=127.77.0.1")
	becomes("gateway/web", "Healthy Current true")
	becomes("httproute/shop", "Healthy Current")
	becomes("grpcroute/api", "Healthy")
	becomes("gateway/no-certificate", "Degraded InProgress false")
	becomes("httproute/no-backend", "Degraded Failed")

	// A status of the previous generation does not count.
	stale := get("httproute/shop")
	stale["metadata"].(object)["generation"] = 2
	expect(t, "a route with an old status", "Progressing InProgress", judge(t, stale))

	// Only our expression sees that a shard does not serve the change yet.
	check(t, shard.Signal(syscall.SIGSTOP))
	// The operator must not see an empty file, which would delete the route.
	check(t, os.Rename(temporary(t, "all.yaml", strings.Replace(healthManifests, "shop.example.com", "store.example.com", 1)), manifests))
	eventually(t, "the generation in the status", "2", func() string {
		return field(get("httproute/shop"), "status.parents.0.conditions.0.observedGeneration")
	})
	becomes("httproute/shop", "Healthy InProgress")
	check(t, shard.Signal(syscall.SIGCONT))
	becomes("httproute/shop", "Healthy Current")
	result(t, "%d states have the expected verdicts. A Gateway without its certificate and a route without its backend are Degraded.", states+1)
	result(t, "kstatus alone reports an unserved Gateway as Current; the expressions wait until the shards serve the current generation.")
}

// judge returns the verdicts of Argo CD, Flux and Crossplane. It omits a tool if the guide has no expression for the kind.
func judge(t *testing.T, one object) string {
	if one["error"] != nil {
		return field(one, "error")
	}
	script := toolFile("argo-cd", fmt.Sprintf("resource_customizations/gateway.networking.k8s.io/%s/health.lua", one["kind"]))
	verdicts := []string{health(t, one, "lua", script)}
	for _, expressions := range items(parse(t, snippet(t, "flux"))[0], "spec.healthCheckExprs") {
		if expressions["kind"] == one["kind"] {
			verdicts = append(verdicts, flux(t, one, expressions))
		}
	}
	if one["kind"] == "Gateway" {
		verdicts = append(verdicts, health(t, one, "crossplane", snippet(t, "crossplane")))
	}
	return strings.Join(verdicts, " ")
}

// flux evaluates the expressions in the order of Flux.
func flux(t *testing.T, one, expressions object) string {
	for _, step := range [][2]string{{"failed", "Failed"}, {"current", "Current"}} {
		if expression := field(expressions, step[0]); expression != "" {
			switch value := health(t, one, "flux", expression); value {
			case "true":
				return step[1]
			case "false":
			default:
				return value
			}
		}
	}
	return "InProgress"
}

func health(t *testing.T, one object, arguments ...string) string {
	t.Helper()
	return pipe(t, toJSON(one), built("health"), arguments...)
}
