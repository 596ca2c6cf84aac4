package main

import (
	"context"
	"errors"
	"testing"
)

func TestABusyTenantDropsCancelledWorkAndLeavesRoomForOthers(t *testing.T) {
	all := newShares(1)
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	hasOtherRun := false
	err := all.run(t.Context(), "busy", func() {
		if err := all.run(cancelled, "busy", func() { t.Error("the tenant has exceeded its share") }); !errors.Is(err, context.Canceled) {
			t.Errorf("cancelled work has ended with %v", err)
		}
		if err := all.run(t.Context(), "other", func() { hasOtherRun = true }); err != nil {
			t.Error(err)
		}
	})
	if err != nil || !hasOtherRun || len(all.tenants) != 0 {
		t.Errorf("error %v, the other tenant has run: %t, tenants that remain: %d", err, hasOtherRun, len(all.tenants))
	}
}
