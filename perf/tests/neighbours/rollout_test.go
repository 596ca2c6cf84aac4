package main

import (
	"strings"
	"sync"
	"testing"
	"time"
)

func TestRollout(t *testing.T) {
	setValues(t, "pool: {rollout: Staged}")
	startFlagger(t)
	var reverted time.Duration
	var ofFlagger, ofTenant int
	t.Run("tenants", func(t *testing.T) {
		// Flagger's analysis lasts until the other tenant has finished.
		analysing, finished := make(chan struct{}), make(chan struct{})
		begin := sync.OnceFunc(func() { close(analysing) })
		t.Run("flagger", func(t *testing.T) {
			t.Parallel()
			defer begin()
			ofFlagger = runRelease(t, "weights", func(r release) {
				responds(t, r.shop, "v1, v2")
				begin()
				<-finished
				responds(t, r.shop, "v1, v2")
			})
		})
		t.Run("changes", func(t *testing.T) {
			t.Parallel()
			defer close(finished)
			tenant := newNamespace(t, "rollout")
			tenant.backend("next", "v2")
			shop := request{address: tenant.shop()}
			<-analysing
			reverted = catchBadChange(tenant, shop)
			ofTenant = passAndUndo(tenant, shop)
		})
	})
	result(t, "A bad change is reverted after %.0f s. A good one passes, is rolled back and is released; 0 of %d requests failed. "+
		"Flagger promotes a canary of another tenant; 0 of %d requests failed.", reverted.Seconds(), ofTenant, ofFlagger)
}

func (n namespace) routeTo(service string) {
	n.apply(strings.Replace(routeManifest("shop", "web"), "{name: shop, port", "{name: "+service+", port", 1))
}

func (n namespace) propagated(field string) string {
	return n.kubectl("get", "httproute/shop", `--output=jsonpath={.status.parents[0].conditions[?(@.type=="shardway.dev/Propagated")].`+field+"}")
}

func catchBadChange(tenant namespace, shop request) time.Duration {
	t, began := tenant.t, time.Now()
	// A missing Service would be held before its stage. A rule without backends is valid, and answers 500.
	tenant.apply(strings.Replace(routeManifest("shop", "web"), "[{name: shop, port: 80}]", "[]", 1))
	eventually(t, "the reason of the route", "Reverted", func() string {
		expect(t, "a shard keeps the good version", true, strings.Contains(shop.outcomes(), "v1"))
		return tenant.propagated("reason")
	})
	took := time.Since(began)
	responds(t, shop, "v1")
	eventually(t, "an Event has the figures", true, func() bool {
		return strings.Contains(tenant.kubectl("events", "--types=Warning"), "requests failed or got 404")
	})
	return took
}

func passAndUndo(tenant namespace, shop request) int {
	t := tenant.t
	stop := traffic(t, shop)
	// The message begins with "revision N was reverted", and that revision has the first version.
	revision := strings.Fields(tenant.propagated("message"))[1]
	tenant.routeTo("next")
	responds(t, shop, "v1, v2")
	responds(t, shop, "v2")
	eventually(t, "the status has the verdict", true, func() bool { return strings.Contains(tenant.propagated("message"), "its stage passed") })
	run(t, "shardway", "rollback", revision, "--tenant", tenant.name)
	expect(t, "after the rollback", "v1", shop.outcomes())
	eventually(t, "the reason of the route", "Pinned", func() string { return tenant.propagated("reason") })
	run(t, "shardway", "rollback", "--release", "--namespace", tenant.name)
	responds(t, shop, "v2")
	return stop()
}
