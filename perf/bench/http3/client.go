package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

const host = "suite.test"

// A client is one connection. It does not hide a failure behind a retry, as http3.Transport does.
type client struct {
	*http3.ClientConn
	ctx  context.Context
	host string
}

var roots = sync.OnceValue(func() *x509.CertPool {
	pem, err := os.ReadFile(*authorities)
	if err != nil {
		log.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem)
	return pool
})

func dial(ctx context.Context, address string, config *tls.Config) (client, error) {
	config.RootCAs = roots()
	config.NextProtos = []string{http3.NextProtoH3}
	connection, err := quic.DialAddr(ctx, address, config, &quic.Config{
		HandshakeIdleTimeout: 15 * time.Second,
		KeepAlivePeriod:      15 * time.Second,
	})
	if err != nil {
		return client{}, err
	}
	transport := http3.Transport{DisableCompression: true}
	return client{transport.NewClientConn(connection), ctx, config.ServerName}, nil
}

// connected calls use with a new connection.
func connected(ctx context.Context, use func(client) error) error {
	c, err := dial(ctx, *gateway, &tls.Config{ServerName: host})
	if err != nil {
		return err
	}
	defer c.close()
	return use(c)
}

func (c client) close() {
	c.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "")
}

func (c client) request(method, target string, body io.Reader) *http.Request {
	request, err := http.NewRequestWithContext(c.ctx, method, "https://"+c.host+target, body)
	if err != nil {
		log.Fatal(err)
	}
	return request
}

// send copies the body of the response to body. Another status than 200 is an error.
func (c client) send(request *http.Request, body io.Writer) (*http.Response, error) {
	response, err := c.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return response, fmt.Errorf("%s: status %d", request.URL, response.StatusCode)
	}
	_, err = io.Copy(body, response.Body)
	return response, err
}

func (c client) get(target string) error {
	_, err := c.send(c.request("GET", target, nil), io.Discard)
	return err
}

// parallel runs count calls at the same time, and returns the first error after all have ended.
func parallel(count int, run func(number int) error) error {
	results := make(chan error)
	for number := range count {
		go func() { results <- run(number) }()
	}
	var first error
	for range count {
		if err := <-results; first == nil {
			first = err
		}
	}
	return first
}
