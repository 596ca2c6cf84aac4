package main

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

// A release replaces version v1 of the backend with v2.
type release struct {
	namespace
	shop request
}

func (r release) with(header, value string) request {
	return request{address: r.shop.address, headers: map[string]string{header: value}}
}

// canaryCount returns the number of requests that the pod of the new version has received.
func (r release) canaryCount() (count int) {
	for _, address := range r.podAddresses("app=shop") {
		number, _ := strconv.Atoi(fetch("http://" + address + ":8080/count"))
		count += number
	}
	return count
}

// What a client sees during the analysis. The keys are those of the guide's snippet "flagger-modes", and "rollback".
var flaggerModes = map[string]func(release){
	"weights":  func(r release) { responds(r.t, r.shop, "v1, v2") },
	"rollback": func(r release) { responds(r.t, r.shop, "v1, v2") },
	"exact": func(r release) {
		responds(r.t, r.with("x-canary", "insider"), "v2")
		expect(r.t, "another value", "v1", r.with("x-canary", "insiders").outcomes())
		expect(r.t, "no header", "v1", r.shop.outcomes())
	},
	"regex": func(r release) {
		responds(r.t, r.with("user-agent", "Mozilla/5.0 Firefox/140.0"), "v2")
		expect(r.t, "another browser", "v1", r.with("user-agent", "Mozilla/5.0 Chrome/140.0").outcomes())
	},
	"affinity": func(r release) {
		responds(r.t, r.shop, "v1, v2")
		cookies := map[string]string{}
		eventually(r.t, "versions that have set a cookie", 2, func() int {
			if got := r.shop.send(); got.body != nil && len(got.Cookies()) == 1 {
				cookies[got.outcome] = got.Cookies()[0].Name + "=" + got.Cookies()[0].Value
			}
			return len(cookies)
		})
		for version, cookie := range cookies {
			expect(r.t, "the version for "+cookie, version, r.with("cookie", "theme=dark; "+cookie).outcomes())
		}
	},
	"blue-green": func(r release) {
		r.wait("jsonpath={.status.phase}=WaitingPromotion", "canary/shop")
		expect(r.t, "before the switch", "v1", r.shop.outcomes())
		expect(r.t, "requests of the new version", 0, r.canaryCount())
	},
	"mirror": func(r release) {
		eventually(r.t, "the new version gets copies", true, func() bool { return r.canaryCount() >= 20 })
		expect(r.t, "responses while mirroring", "v1", r.shop.outcomes())
	},
}

func startFlagger(t *testing.T) {
	applyCRDs(t, toolFile("flagger", "artifacts/flagger/crd.yaml"))
	start(t, built("flagger"), "-kubeconfig", os.Getenv("KUBECONFIG"), "-mesh-provider=gatewayapi:v1", "-log-level=info", "-port=18080")
}

func TestFlagger(t *testing.T) {
	startFlagger(t)
	var sent atomic.Int64
	t.Run("modes", func(t *testing.T) {
		for mode, observe := range flaggerModes {
			t.Run(mode, func(t *testing.T) {
				t.Parallel()
				sent.Add(int64(runRelease(t, mode, observe)))
			})
		}
	})
	result(t, "Weights, A/B by an exact header and by a regular expression, session affinity, blue/green and mirroring route as specified, and promote. "+
		"A failed check rolls back. 0 of %d requests failed.", sent.Load())
}

func runRelease(t *testing.T, mode string, observe func(release)) int {
	// The analysis waits at the promotion until the test has seen its routing. Then it continues, or its checks fail.
	var isObserved atomic.Bool
	isRollback := mode == "rollback"
	hooks := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isOpen := map[string]bool{"/promote": isObserved.Load() && !isRollback, "/check": !isObserved.Load() || !isRollback}
		if !isOpen[r.URL.Path] {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer hooks.Close()
	canary := parse(t, snippet(t, "flagger"))[0]
	analysis := at(canary, "spec.analysis").(object)
	maps.Copy(analysis, parse(t, snippet(t, "flagger-modes"))[0][strings.Replace(mode, "rollback", "weights", 1)].(object))
	// Flagger's shortest interval.
	analysis["interval"] = "10s"
	analysis["webhooks"] = []object{
		{"name": "promote", "type": "confirm-promotion", "url": hooks.URL + "/promote"},
		{"name": "check", "type": "rollout", "url": hooks.URL + "/check"},
	}

	tenant := newNamespace(t, "flagger-"+mode)
	tenant.deployment("shop", "v1")
	shop := request{address: tenant.gateway()}
	tenant.apply(toJSON(canary))
	tenant.wait("jsonpath={.status.phase}=Initialized", "canary/shop")
	responds(t, shop, "v1")
	stop := traffic(t, shop)
	tenant.wait("delete", "pods", "--selector=app=shop")
	tenant.kubectl("set", "env", "deployment/shop", "VERSION=v2")
	observe(release{tenant, shop})
	isObserved.Store(true)
	phase, version := "Succeeded", "v2"
	if isRollback {
		phase, version = "Failed", "v1"
	}
	tenant.wait("jsonpath={.status.phase}="+phase, "canary/shop")
	tenant.wait("delete", "pods", "--selector=app=shop")
	responds(t, shop, version)
	return stop()
}
