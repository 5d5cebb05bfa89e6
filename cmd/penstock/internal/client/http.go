package client

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	dialTimeout  = 10 * time.Second
	maxErrorSize = 1 << 20
)

// rebalanceMessage matches the errors with which Kafka Connect turns down a call that it has not begun.
var rebalanceMessage = regexp.MustCompile(`"message":"(Cannot complete request (momentarily|because of a conflicting)` +
	`|Request cannot be completed because a rebalance)`)

func newWorkerTransport(t Target) (_ *WorkerTransport, err error) {
	transport := &WorkerTransport{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialWorker}}
	if transport.Credentials, err = readCredentials(t); err != nil {
		return nil, err
	}
	transport.TLSClientConfig, err = readTLS(t)
	return transport, err
}

func dialWorker(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, exit.Errorf(exit.Unreachable, "%w: start the worker, or name another one with --url or --context", err)
	}
	return conn, nil
}

// WorkerTransport adds credentials to requests, and repeats those that a worker turns down during a rebalance.
type WorkerTransport struct {
	*http.Transport
	Credentials
	usesFallback atomic.Bool // a server has accepted credentials.fallback
}

// Current returns the credentials to try first.
func (t *WorkerTransport) Current() Credentials {
	if fallback, _ := t.Fallback(); t.usesFallback.Load() {
		return fallback
	}
	return t.Credentials
}

func (t *WorkerTransport) RoundTrip(request *http.Request) (*http.Response, error) {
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
		if !rebalanceMessage.Match(body) || !wait.Sleep(request.Context(), AwaitInterval) {
			response.Body = io.NopCloser(bytes.NewReader(body))
			return response, nil
		}
	}
}

// attempt sends a request, and once more with the fallback of its credentials if they are refused.
func (t *WorkerTransport) attempt(request *http.Request) (*http.Response, error) {
	first := t.Current()
	response, err := t.send(request, first)
	fallback, hasFallback := first.Fallback()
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

func (t *WorkerTransport) send(request *http.Request, c Credentials) (_ *http.Response, err error) {
	request = request.Clone(request.Context())
	if c.User != "" {
		request.SetBasicAuth(c.User, c.Password)
	} else if c.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.Token)
	}
	if request.GetBody != nil {
		if request.Body, err = request.GetBody(); err != nil {
			return nil, err
		}
	}
	return localuser.Transport{Transport: t.Transport}.RoundTrip(request)
}

const (
	AwaitInterval = 200 * time.Millisecond // between two calls of --wait
	WatchInterval = time.Second            // between two calls of --watch and --follow
)
