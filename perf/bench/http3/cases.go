package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"

	"github.com/quic-go/quic-go"
)

const (
	otherHost  = "other.test"
	mutualPort = "9443"
	// More than the windows of a stream and of a connection.
	large = 20 << 20
)

type testCase struct {
	name string
	run  func(client) error
}

var cases = []testCase{
	{"GET", func(c client) error { return c.download(1000, "") }},
	{"a GET reaches the backend without a body", func(c client) error {
		return c.expect(c.request("GET", "/sum", nil), "0 "+checksum(nil))
	}},
	{"HEAD", head},
	{"a large download", func(c client) error { return c.download(large, "") }},
	{"a download without a length", func(c client) error { return c.download(3<<20, "&chunked") }},
	{"a large upload", func(c client) error { return c.upload(large, true) }},
	{"an upload without a length", func(c client) error { return c.upload(large, false) }},
	{"300 downloads and uploads at the same time on one connection", manyStreams},
	{"trailers in both directions", trailers},
	{"two hostnames on one port", hostnames},
	{"an unknown server name is refused", func(c client) error {
		return isRefused(c.ctx, *gateway, &tls.Config{ServerName: "unknown.test", InsecureSkipVerify: true})
	}},
	{"a client certificate", clientCertificate},
	{"requests that are cancelled before the response", func(c client) error { return cancelled(c, "GET", "") }},
	{"cancelled downloads", func(c client) error { return cancelled(c, "GET", "&head") }},
	{"cancelled uploads", func(c client) error { return cancelled(c, "POST", "") }},
	{"SIGTERM during a download", drainDownload},
	{"SIGTERM during requests in a loop", drainLoop},
}

func (c client) download(count int, parameters string) error {
	var body bytes.Buffer
	response, err := c.send(c.request("GET", fmt.Sprint("/bytes?count=", count, parameters), nil), &body)
	if err != nil {
		return err
	}
	return equal(checksum(body.Bytes()), response.Header.Get("X-Sha256"))
}

func (c client) upload(count int, hasLength bool) error {
	content := random(count)
	request := c.request("POST", "/sum", bytes.NewReader(content))
	if !hasLength {
		request.ContentLength = -1
	}
	return c.expect(request, fmt.Sprint(request.ContentLength, " ", checksum(content)))
}

func (c client) expect(request *http.Request, expected string) error {
	var body strings.Builder
	if _, err := c.send(request, &body); err != nil {
		return err
	}
	return equal(body.String(), expected)
}

func equal[T comparable](got, expected T) error {
	if got != expected {
		return fmt.Errorf("got %#v instead of %#v", got, expected)
	}
	return nil
}

func head(c client) error {
	var body strings.Builder
	response, err := c.send(c.request("HEAD", "/bytes?count=1000", nil), &body)
	if err != nil {
		return err
	}
	return errors.Join(equal(response.ContentLength, 1000), equal(body.Len(), 0))
}

// These are more streams than a shard allows at a time, so it must raise the limit as they end.
func manyStreams(c client) error {
	return parallel(300, func(number int) error {
		if number%2 == 0 {
			return c.download(100_000, "&pause=20ms")
		}
		return c.upload(100_000, number%4 == 1)
	})
}

func trailers(c client) error {
	request := c.request("POST", "/trailers", strings.NewReader("body"))
	request.ContentLength = -1
	request.Header.Set("TE", "trailers")
	request.Trailer = http.Header{"X-Sent": {"last"}}
	var body strings.Builder
	response, err := c.send(request, &body)
	if err != nil {
		return err
	}
	return errors.Join(equal(body.String(), "received: last"), equal(response.Trailer.Get("X-Result"), "done"))
}

func hostnames(c client) error {
	other, err := dial(c.ctx, *gateway, &tls.Config{ServerName: otherHost})
	if err != nil {
		return err
	}
	defer other.close()
	if err := errors.Join(other.download(1, ""), c.download(1, "")); err != nil {
		return err
	}
	// The certificate of this connection does not cover the other listener.
	c.host = otherHost
	response, err := c.RoundTrip(c.request("GET", "/sum", nil))
	if err != nil {
		return err
	}
	return equal(response.StatusCode, http.StatusMisdirectedRequest)
}

func clientCertificate(c client) error {
	pair, err := tls.LoadX509KeyPair(*certificate, *key)
	if err != nil {
		return err
	}
	ip, _, _ := net.SplitHostPort(*gateway)
	address := net.JoinHostPort(ip, mutualPort)
	known, err := dial(c.ctx, address, &tls.Config{ServerName: host, Certificates: []tls.Certificate{pair}})
	if err != nil {
		return err
	}
	defer known.close()
	return errors.Join(known.download(1, ""), isRefused(c.ctx, address, &tls.Config{ServerName: host}))
}

// isRefused expects an alert of TLS. In TLS 1.3, the alert for a client certificate arrives after the client's handshake has ended.
func isRefused(ctx context.Context, address string, config *tls.Config) error {
	c, err := dial(ctx, address, config)
	if err == nil {
		defer c.close()
		err = c.get("/sum")
	}
	if closed, ok := errors.AsType[*quic.TransportError](err); ok && closed.Remote && closed.ErrorCode.IsCryptoError() {
		return nil
	}
	return fmt.Errorf("got %v instead of an alert of TLS", err)
}

// cancelled checks that the backend sees each cancellation, and that the connection does not run out of streams.
func cancelled(c client, method, parameters string) error {
	err := parallel(3, func(int) error {
		for range 40 {
			if err := cancelOne(c, method, parameters); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.download(1000, "")
}

func cancelOne(c client, method, parameters string) error {
	id := rand.Text()
	var cancel context.CancelFunc
	c.ctx, cancel = context.WithCancel(c.ctx)
	defer cancel()
	var body io.Reader
	if method == "POST" {
		rest, writer := io.Pipe()
		defer writer.CloseWithError(context.Canceled)
		body = io.MultiReader(bytes.NewReader(random(10_000)), rest)
	}
	response := make(chan *http.Response, 1)
	go func() {
		begun, _ := c.RoundTrip(c.request(method, "/stall?id="+id+parameters, body))
		response <- begun
	}()
	if !isMarked(id+"-started", "10s") {
		return errors.New("the request has not reached the backend")
	}
	if parameters != "" {
		begun := <-response
		if begun == nil {
			return errors.New("the response has not begun")
		}
		begun.Body.Close()
	}
	cancel()
	if !isMarked(id+"-aborted", "10s") {
		return errors.New("the shard has not aborted its request to the backend")
	}
	return nil
}

// isMarked asks the backend directly.
func isMarked(id, wait string) bool {
	response, err := http.Get("http://" + *backend + "/await?id=" + id + "&for=" + wait)
	if err != nil {
		log.Fatal(err)
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}
