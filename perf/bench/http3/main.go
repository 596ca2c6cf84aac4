// The client and the backend of `cargo xtask suites http3` and `cargo xtask bench http3`.
//
//	http3 [flags] serve      the backend of the suite
//	http3 list               prints the names of the cases
//	http3 [flags] case NAME  runs one case
//	http3 [flags] load       sends requests for some time, and prints their number
//	http3 [flags] idle       opens connections, prints a line, and keeps them until its input ends
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"slices"
	"time"
)

var (
	gateway     = flag.String("gateway", "", "address of the proxy")
	backend     = flag.String("backend", "", "address of the backend")
	authorities = flag.String("authorities", "", "file with the authorities of the proxy's certificates")
	certificate = flag.String("certificate", "", "file with a client certificate")
	key         = flag.String("key", "", "file with the key of the client certificate")
	shard       = flag.Int("shard", 0, "process that a case may stop")
	connections = flag.Int("connections", 1, "connections at the same time")
	streams     = flag.Int("streams", 1, "requests at the same time on each connection")
	reconnect   = flag.Bool("reconnect", false, "use each connection for only one request")
	path        = flag.String("path", "/", "path of the requests")
	duration    = flag.Duration("time", time.Second, "duration of the load")
)

// The limit for any run of a client.
const timeMax = 90 * time.Second

func main() {
	log.SetFlags(0)
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, cancel := context.WithTimeout(context.Background(), *duration+timeMax)
	defer cancel()
	switch flag.Arg(0) {
	case "serve":
		return serve()
	case "list":
		for _, c := range cases {
			fmt.Println(c.name)
		}
		return nil
	case "case":
		at := slices.IndexFunc(cases, func(c testCase) bool { return c.name == flag.Arg(1) })
		if at < 0 {
			return errors.New("unknown case; `list` prints the names")
		}
		return connected(ctx, cases[at].run)
	case "load":
		return load(ctx)
	case "idle":
		return idle(ctx)
	}
	return errors.New("the command must be serve, list, case, load or idle")
}
