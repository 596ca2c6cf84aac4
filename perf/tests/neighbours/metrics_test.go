package main

import (
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestPrometheus(t *testing.T) {
	crds := toolFile("prometheus-operator", "example/prometheus-operator-crd/monitoring.coreos.com_")
	applyCRDs(t, crds+"podmonitors.yaml", crds+"prometheusrules.yaml")
	setValues(t, snippet(t, "prometheus"))
	// The selectors of a release of kube-prometheus-stack with this name.
	installed, selector := namespace{t, system}, "--selector=release=kube-prometheus-stack"
	monitors, rules := installed.get("podmonitors", selector), installed.get("prometheusrules", selector)
	dashboards := installed.get("configmaps", "--selector=grafana_dashboard=1")
	if len(monitors) != 3 || len(rules) != 1 || len(dashboards) == 0 {
		t.Fatalf("found %d PodMonitors, %d PrometheusRules and %d dashboards", len(monitors), len(rules), len(dashboards))
	}
	var jobs []object
	for _, monitor := range monitors {
		jobs = append(jobs, scrapeJobs(t, monitor)...)
	}
	// Some groups have an interval of minutes.
	for _, group := range items(rules[0], "spec.groups") {
		delete(group, "interval")
	}
	config := object{
		"global":         object{"evaluation_interval": "10s"},
		"scrape_configs": jobs,
		"rule_files":     []string{temporary(t, "rules.yaml", toJSON(rules[0]["spec"]))},
	}
	start(t, built("prometheus"), "--config.file", temporary(t, "config.yaml", toJSON(config)),
		"--storage.tsdb.path", t.TempDir(), "--web.listen-address=127.0.0.1:9090")
	api := func(path string) any {
		text := fetch("http://127.0.0.1:9090/api/v1/" + path)
		if !strings.HasPrefix(text, "{") {
			return nil
		}
		return parse(t, text)[0]["data"]
	}
	becomes := func(query, want string) {
		t.Helper()
		eventually(t, query, want, func() string { return field(api("query?query="+url.QueryEscape(query)), "result.0.value.1") })
	}
	traffic(t, request{address: newNamespace(t, "prometheus").shop()})
	becomes("sum(up)", "5")
	becomes("count(up)", "5")
	becomes("sum(shardway_leader)", "1")
	becomes(`sum(rate(shardway_proxy_requests_total{tenant=~".*prometheus"}[2m])) > bool 0`, "1")
	becomes(`count({__name__=~".+:.+", tenant=~".*prometheus"}) > bool 0`, "1")
	// Prometheus renames a label of ours if the target has one with the same name.
	becomes(`absent({exported_namespace!=""} or {exported_pod!=""} or {exported_container!=""} or {exported_job!=""} or {exported_instance!=""})`, "1")
	// Each group has its own time for its first evaluation.
	eventually(t, "rules that are not evaluated yet", false, func() bool {
		text := fetch("http://127.0.0.1:9090/api/v1/rules")
		return !strings.HasPrefix(text, "{") || strings.Contains(text, `"health":"unknown"`)
	})
	count := 0
	for _, group := range items(api("rules"), "groups") {
		for _, rule := range items(group, "rules") {
			count++
			expect(t, "the health of "+field(rule, "name"), "ok", field(rule, "health"))
			expect(t, field(rule, "name")+" fires", false, rule["state"] == "firing")
		}
	}
	result(t, "The CRDs accept the objects, and kube-prometheus-stack's labels select them and %d dashboards. Prometheus finds and scrapes all 5 pods, "+
		"evaluates %d rules without an error or a firing alert, and records a tenant's traffic.", len(dashboards), count)
}

// scrapeJobs translates a PodMonitor like the Prometheus Operator. It fails for a field that it does not know.
func scrapeJobs(t *testing.T, monitor object) (jobs []object) {
	expect(t, "fields of the PodMonitor's spec", 2, len(monitor["spec"].(object)))
	const meta = "__meta_kubernetes_"
	keep := func(label string, value any) object {
		return object{"action": "keep", "source_labels": []string{meta + label}, "regex": value}
	}
	for number, endpoint := range items(monitor, "spec.podMetricsEndpoints") {
		expect(t, "fields of the PodMonitor's endpoint", 2, len(endpoint))
		steps := []object{keep("pod_container_port_name", endpoint["port"])}
		for label, value := range at(monitor, "spec.selector.matchLabels").(object) {
			steps = append(steps, keep("pod_label_"+regexp.MustCompile(`\W`).ReplaceAllString(label, "_"), value))
		}
		for label, from := range map[string]string{"namespace": "namespace", "pod": "pod_name", "container": "pod_container_name"} {
			steps = append(steps, object{"source_labels": []string{meta + from}, "target_label": label})
		}
		name := system + "/" + field(monitor, "metadata.name")
		jobs = append(jobs, object{
			"job_name":        fmt.Sprintf("podMonitor/%s/%d", name, number),
			"scrape_interval": endpoint["interval"],
			"relabel_configs": append(steps, object{"target_label": "job", "replacement": name}),
			"kubernetes_sd_configs": []object{
				{"role": "pod", "kubeconfig_file": os.Getenv("KUBECONFIG"), "namespaces": object{"names": []string{system}}},
			},
		})
	}
	return jobs
}

func TestKubeStateMetrics(t *testing.T) {
	address := newNamespace(t, "state-metrics").shop()
	start(t, built("kube-state-metrics"), "--kubeconfig", os.Getenv("KUBECONFIG"), "--port=18081", "--telemetry-port=18082",
		"--custom-resource-state-only", "--custom-resource-state-config-file", temporary(t, "config.yaml", snippet(t, "kube-state-metrics")))
	series := []string{
		`gatewayapi_gateway_status\{.*name="web",namespace="state-metrics".*type="Programmed"\} 1`,
		`gatewayapi_gateway_status_listener_attached_routes\{.*listener_name="http".*namespace="state-metrics"\} 1`,
		`gatewayapi_gateway_status_address_info\{.*value="` + address + `"\} 1`,
		`shardpool_status\{.*name="default".*type="Ready"\} 1`,
	}
	for _, pattern := range series {
		eventually(t, pattern, true, func() bool { return regexp.MustCompile(pattern).MatchString(fetch("http://127.0.0.1:18081/metrics")) })
	}
	result(t, "It exports the conditions, the attached routes and the address of a Gateway, and the conditions of the ShardPool.")
}
