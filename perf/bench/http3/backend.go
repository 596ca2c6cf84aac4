package main

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

//go:embed page.html
var page []byte

// A mark records that something has happened in the backend.
type mark struct {
	context.Context
	set context.CancelFunc
}

var marks sync.Map

func markOf(id string) mark {
	ctx, set := context.WithCancel(context.Background())
	stored, _ := marks.LoadOrStore(id, mark{ctx, set})
	return stored.(mark)
}

func serve() error {
	http.HandleFunc("/page", func(w http.ResponseWriter, _ *http.Request) { w.Write(page) })
	http.HandleFunc("/bytes", sendBytes)
	http.HandleFunc("/sum", sendSum)
	http.HandleFunc("/trailers", sendTrailers)
	http.HandleFunc("/stall", stall)
	http.HandleFunc("/mark", func(w http.ResponseWriter, r *http.Request) {
		markOf(parameter(r, "id")).set()
		time.Sleep(timeOf(r, "pause"))
	})
	http.HandleFunc("/await", await)
	return http.ListenAndServe(*backend, nil)
}

// sendBytes sends `count` random bytes and their checksum, with a `pause` after each 64 KiB, and without a length if `chunked` is set.
func sendBytes(w http.ResponseWriter, r *http.Request) {
	count, _ := strconv.Atoi(parameter(r, "count"))
	content := random(count)
	w.Header().Set("X-Sha256", checksum(content))
	w.Header().Set("Cache-Control", "no-store")
	if !r.URL.Query().Has("chunked") {
		w.Header().Set("Content-Length", strconv.Itoa(count))
	}
	for chunk := range slices.Chunk(content, 64<<10) {
		w.Write(chunk)
		w.(http.Flusher).Flush()
		time.Sleep(timeOf(r, "pause"))
	}
}

// sendSum sends the declared length of the request's body (-1 for none) and its checksum.
func sendSum(w http.ResponseWriter, r *http.Request) {
	content, err := io.ReadAll(r.Body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	fmt.Fprint(w, r.ContentLength, " ", checksum(content))
}

// sendTrailers sends a trailer of the request as the body, and then its own trailer.
func sendTrailers(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	w.Header().Set("Trailer", "X-Result")
	fmt.Fprint(w, "received: ", r.Trailer.Get("X-Sent"))
	w.Header().Set("X-Result", "done")
}

// stall marks its start, and its end if the proxy aborts the request. With `head`, it begins a response.
func stall(w http.ResponseWriter, r *http.Request) {
	markOf(parameter(r, "id") + "-started").set()
	if r.URL.Query().Has("head") {
		w.Write(random(4096))
		w.(http.Flusher).Flush()
	}
	// A cancelled upload must not look complete.
	if _, err := io.Copy(io.Discard, r.Body); err == nil && r.Method == "POST" {
		return
	}
	<-r.Context().Done()
	markOf(parameter(r, "id") + "-aborted").set()
}

// await answers 200 as soon as the mark `id` is set, or 404 after the time `for`.
func await(w http.ResponseWriter, r *http.Request) {
	m := markOf(parameter(r, "id"))
	select {
	case <-m.Done():
	case <-time.After(timeOf(r, "for")):
	}
	if m.Err() == nil {
		w.WriteHeader(http.StatusNotFound)
	}
}

func parameter(r *http.Request, name string) string {
	return r.URL.Query().Get(name)
}

func timeOf(r *http.Request, name string) time.Duration {
	value, _ := time.ParseDuration(parameter(r, name))
	return value
}

func random(count int) []byte {
	content := make([]byte, count)
	rand.Read(content)
	return content
}

func checksum(content []byte) string {
	sum := sha256.Sum256(content)
	return base64.StdEncoding.EncodeToString(sum[:])
}
