package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quic-go/quic-go/http3"
)

func stopShard() error {
	// Zero would be the whole process group.
	if *shard <= 0 {
		return errors.New("set -shard")
	}
	return syscall.Kill(*shard, syscall.SIGTERM)
}

func drainDownload(c client) error {
	response, err := c.RoundTrip(c.request("GET", "/bytes?count=8000000&pause=10ms", nil))
	if err != nil {
		return err
	}
	if err := stopShard(); err != nil {
		return err
	}
	// Flow control now keeps most of the body in the shard and the backend.
	time.Sleep(2 * time.Second)
	if c.get("/sum") == nil {
		return errors.New("the connection accepts new requests; GOAWAY is missing")
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return fmt.Errorf("after %d bytes: %w", len(body), err)
	}
	return equal(checksum(body), response.Header.Get("X-Sha256"))
}

// drainLoop sends requests until each loop is refused. A client can repeat such a request, so it must not have reached the backend.
func drainLoop(first client) error {
	const beforeSignal = 500
	var answered atomic.Int64
	var failed sync.Map
	err := parallel(4, func(int) error {
		return connected(first.ctx, func(c client) error {
			return parallel(8, func(number int) error {
				for {
					id := rand.Text()
					if err := c.get(fmt.Sprintf("/mark?id=%s&pause=%dms", id, 5*number)); err != nil {
						failed.Store(id, err)
						if answered.Load() < beforeSignal || !isRefusal(err) {
							return err
						}
						return nil
					}
					if answered.Add(1) == beforeSignal {
						if err := stopShard(); err != nil {
							return err
						}
					}
				}
			})
		})
	})
	for id, cause := range failed.Range {
		if isMarked(id.(string), "20ms") {
			err = errors.Join(err, fmt.Errorf("a request has reached the backend, and then failed: %v", cause))
		}
	}
	return err
}

// isRefusal tells whether the shard has ended a request in a way that allows a client to repeat it at once (RFC 9114 section 5.2).
func isRefusal(err error) bool {
	if ended, ok := errors.AsType[*http3.Error](err); ok {
		return ended.ErrorCode == http3.ErrCodeRequestRejected || ended.ErrorCode == http3.ErrCodeNoError
	}
	// quic-go does not export its error for a request after GOAWAY.
	return strings.Contains(err.Error(), "graceful shutdown")
}
