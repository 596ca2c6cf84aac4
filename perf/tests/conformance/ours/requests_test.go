package ours

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// refused is the status of a request without a response.
const refused = 0

type headers map[string]string

// request is a GET, or a POST if it has a body. Each one has its own connection, so that all proxies get some.
type request struct {
	url, body   string
	headers     headers
	tls         *tls.Config
	proxyHeader string
}

type response struct {
	http.Response
	text string
	// The request as the backend has received it.
	echo struct {
		Pod, Host, Path string
		Headers         http.Header
		TLS             struct{ PeerCertificates []string }
	}
}

func (r request) send() (result response) {
	method := http.MethodGet
	if r.body != "" {
		method = http.MethodPost
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	outgoing, _ := http.NewRequestWithContext(ctx, method, r.url, strings.NewReader(r.body))
	for name, value := range r.headers {
		outgoing.Header.Set(name, value)
	}
	outgoing.Host = r.headers["Host"]
	transport := http.Transport{DisableKeepAlives: true, TLSClientConfig: r.tls, DialContext: r.dial}
	received, err := transport.RoundTrip(outgoing)
	if err != nil {
		return response{text: err.Error()}
	}
	defer received.Body.Close()
	body, _ := io.ReadAll(received.Body)
	result.Response, result.text = *received, string(body)
	_ = json.Unmarshal(body, &result.echo) // the Gateway's own responses are not JSON
	return result
}

func (r request) dial(ctx context.Context, network, address string) (net.Conn, error) {
	connection, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		_, err = io.WriteString(connection, r.proxyHeader)
	}
	return connection, err
}

// mustGet waits until ten responses in a row have this status, and returns the last one.
func (r request) mustGet(t *testing.T, code int) (last response) {
	t.Helper()
	eventually(t, func(c *assert.CollectT) {
		for range 10 {
			last = r.send()
			require.Equal(c, code, last.StatusCode, last.text)
		}
	})
	return last
}
