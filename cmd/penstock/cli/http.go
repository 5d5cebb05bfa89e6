package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
)

const dialTimeout = 10 * time.Second

// newHTTPClient returns the client for calls to the worker of a target.
func newHTTPClient(t target, timeout time.Duration) (*http.Client, error) {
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

	return &http.Client{
		Transport:     transport,
		Timeout:       timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // I4
	}, nil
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

// workerTransport adds credentials to requests.
type workerTransport struct {
	*http.Transport
	user, password string
}

func (t *workerTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if t.user != "" {
		request = request.Clone(request.Context())
		request.SetBasicAuth(t.user, t.password)
	}
	return t.Transport.RoundTrip(request)
}
