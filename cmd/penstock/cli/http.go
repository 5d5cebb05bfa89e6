package cli

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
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

func newWorkerTransport(t target) (*workerTransport, error) {
	transport := &workerTransport{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialWorker},
		user:      t.User,
	}

	var err error
	if t.User != "" {
		if transport.password, err = readPassword(t); err != nil {
			return nil, err
		}
	}
	if t.CAFile != "" {
		if transport.TLSClientConfig, err = readAuthorities(t.CAFile); err != nil {
			return nil, err
		}
	}
	return transport, nil
}

func dialWorker(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, exitErrorf(exitUnreachable, "%w: start the worker, or name another one with --url or --context", err)
	}
	return conn, nil
}

func readPassword(t target) (string, error) {
	if t.PasswordFile == "" {
		password, isSet := os.LookupEnv(passwordVariable)
		if !isSet {
			return "", usageErrorf("user %s has no password: set %s, or give the context a --password-file",
				t.User, passwordVariable)
		}
		return password, nil
	}

	content, err := os.ReadFile(t.PasswordFile)
	if err != nil {
		return "", usageErrorf("reading the context's --password-file: %w", err)
	}
	return strings.TrimRight(string(content), "\r\n"), nil
}

func readAuthorities(file string) (*tls.Config, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, usageErrorf("reading the context's --ca-file: %w", err)
	}

	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(content) {
		return nil, usageErrorf("the context's --ca-file %s has no certificate in PEM format", file)
	}
	return &tls.Config{RootCAs: authorities}, nil
}

// workerTransport adds credentials to requests, and repeats those that a worker turns down during a rebalance.
type workerTransport struct {
	*http.Transport
	user, password string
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

func (t *workerTransport) attempt(request *http.Request) (_ *http.Response, err error) {
	request = request.Clone(request.Context())
	if t.user != "" {
		request.SetBasicAuth(t.user, t.password)
	}
	if request.GetBody != nil {
		if request.Body, err = request.GetBody(); err != nil {
			return nil, err
		}
	}
	return t.Transport.RoundTrip(request)
}
