package cli

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

const (
	dialTimeout  = 10 * time.Second
	maxErrorSize = 1 << 20
)

// rebalanceMessage matches the errors with which Kafka Connect turns down a call that it has not begun.
var rebalanceMessage = regexp.MustCompile(`"message":"(Cannot complete request (momentarily|because of a conflicting)` +
	`|Request cannot be completed because a rebalance)`)

func newWorkerTransport(t target) (_ *workerTransport, err error) {
	transport := &workerTransport{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialWorker}}
	if transport.credentials, err = readCredentials(t); err != nil {
		return nil, err
	}
	transport.TLSClientConfig, err = readTLS(t)
	return transport, err
}

func dialWorker(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, exitErrorf(exitUnreachable, "%w: start the worker, or name another one with --url or --context", err)
	}
	return conn, nil
}

// workerTransport adds credentials to requests, and repeats those that a worker turns down during a rebalance.
type workerTransport struct {
	*http.Transport
	credentials
	usesFallback atomic.Bool // a server has accepted credentials.fallback
}

// current returns the credentials to try first.
func (t *workerTransport) current() credentials {
	if fallback, _ := t.fallback(); t.usesFallback.Load() {
		return fallback
	}
	return t.credentials
}

func (t *workerTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	for {
		response, err := t.attempt(request)
		if err != nil || response.StatusCode < http.StatusBadRequest {
			return response, err
		}

		body, err := io.ReadAll(io.LimitReader(response.Body, maxErrorSize))
		_ = response.Body.Close()
		if err != nil {
			return nil, err
		}
		if !rebalanceMessage.Match(body) || !wait.Sleep(request.Context(), awaitInterval) {
			response.Body = io.NopCloser(bytes.NewReader(body))
			return response, nil
		}
	}
}

// attempt sends a request, and once more with the fallback of its credentials if they are refused.
func (t *workerTransport) attempt(request *http.Request) (*http.Response, error) {
	first := t.current()
	response, err := t.send(request, first)
	fallback, hasFallback := first.fallback()
	isRepeatable := request.Body == nil || request.GetBody != nil
	if err != nil || response.StatusCode != http.StatusUnauthorized || !hasFallback || !isRepeatable {
		return response, err
	}

	_ = response.Body.Close()
	response, err = t.send(request, fallback)
	if err == nil && (response.StatusCode < http.StatusBadRequest || response.StatusCode == http.StatusForbidden) {
		t.usesFallback.Store(true)
	}
	return response, err
}

func (t *workerTransport) send(request *http.Request, c credentials) (_ *http.Response, err error) {
	request = request.Clone(request.Context())
	if c.user != "" {
		request.SetBasicAuth(c.user, c.password)
	} else if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	if request.GetBody != nil {
		if request.Body, err = request.GetBody(); err != nil {
			return nil, err
		}
	}
	return t.Transport.RoundTrip(request)
}
