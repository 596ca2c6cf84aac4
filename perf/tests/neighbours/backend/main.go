// Command backend is the application in the tests. It responds with its version and the request's host and headers.
//
//	/count               the number of other requests so far
//	/dial?to=HOST:PORT   tries to connect from this pod: open, refused or dropped
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"
)

// Like a well-behaved application, it serves until the proxies have seen the end of its pod.
const drain = 8 * time.Second

func main() {
	var count atomic.Int64
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		count.Add(1)
		_ = json.NewEncoder(w).Encode(map[string]any{"version": os.Getenv("VERSION"), "host": r.Host, "headers": r.Header})
	})
	http.HandleFunc("/count", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, count.Load()) })
	http.HandleFunc("/dial", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, dial(r.FormValue("to"))) })
	go func() { log.Fatal(http.ListenAndServe(":8080", nil)) }()
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	<-stop
	time.Sleep(drain)
}

func dial(address string) string {
	connection, err := net.DialTimeout("tcp", address, 3*time.Second)
	switch {
	case err == nil:
		connection.Close()
		return "open"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "refused"
	case os.IsTimeout(err):
		return "dropped"
	}
	return err.Error()
}
