package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"
)

// Proxies prefer different key exchanges, whose costs differ.
func dialWithX25519(ctx context.Context) (client, error) {
	return dial(ctx, *gateway, &tls.Config{ServerName: host, CurvePreferences: []tls.CurveID{tls.X25519}})
}

func load(ctx context.Context) error {
	var count atomic.Int64
	end := time.Now().Add(*duration)
	use := func(c client) error {
		defer c.close()
		return parallel(*streams, func(int) error {
			for {
				if err := c.get(*path); err != nil {
					return err
				}
				count.Add(1)
				if *reconnect || time.Now().After(end) {
					return nil
				}
			}
		})
	}
	err := parallel(*connections, func(int) error {
		for time.Now().Before(end) {
			c, err := dialWithX25519(ctx)
			if err != nil {
				return err
			}
			if err := use(c); err != nil {
				return err
			}
		}
		return nil
	})
	fmt.Println(count.Load())
	return err
}

func idle(ctx context.Context) error {
	var clients []client
	for range *connections {
		c, err := dialWithX25519(ctx)
		if err != nil {
			return err
		}
		defer c.close()
		if err := c.get(*path); err != nil {
			return err
		}
		clients = append(clients, c)
	}
	// The proxy keeps a response until it is acknowledged.
	time.Sleep(time.Second)
	fmt.Println("open")
	io.Copy(io.Discard, os.Stdin)
	for _, c := range clients {
		if err := context.Cause(c.Context()); err != nil {
			return err
		}
	}
	return nil
}
