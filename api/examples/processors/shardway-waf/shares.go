package main

import (
	"context"
	"sync"
)

// shares limits the inspections that run at once for each tenant. Coraza cannot cancel an inspection, so without a limit the work for
// requests that have timed out would pile up and take the CPU from other tenants.
type shares struct {
	perTenant int
	mutex     sync.Mutex
	// Only the tenants with a running or waiting inspection.
	tenants map[string]*share
}

type share struct {
	running chan struct{}
	users   int
}

func newShares(perTenant int) *shares {
	return &shares{perTenant: perTenant, tenants: map[string]*share{}}
}

// run calls work when the tenant has room. It returns the error of the context if that ends first.
func (s *shares) run(ctx context.Context, tenant string, work func()) error {
	own := s.join(tenant)
	defer s.leave(tenant, own)
	select {
	case own.running <- struct{}{}:
		defer func() { <-own.running }()
		work()
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *shares) join(tenant string) *share {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.tenants[tenant] == nil {
		s.tenants[tenant] = &share{running: make(chan struct{}, s.perTenant)}
	}
	s.tenants[tenant].users++
	return s.tenants[tenant]
}

func (s *shares) leave(tenant string, own *share) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if own.users--; own.users == 0 {
		delete(s.tenants, tenant)
	}
}
