package rest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/internal/peer"

	"github.com/penstockio/penstock/rest/api"
	"golang.org/x/sync/errgroup"
)

// peerGroup calls the other workers of the group, and forwards calls to them (forwarding.go).
type peerGroup struct {
	worker   Worker
	services connectorServices
	auth     *authenticator
	client   *http.Client
	log      *slog.Logger
	ownID    string // of this worker, as in states
	isHTTPS  bool   // the workers are called with https
}

// newPeerClient returns the client for calls to other workers.
func newPeerClient(tlsConfig peer.TLSConfig) *http.Client {
	transport := peer.NewTransport(tlsConfig)
	transport.ResponseHeaderTimeout = requestTimeout
	return &http.Client{
		Transport:     localuser.Transport{Transport: transport},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// errNoSessionKey is the error of a call to another worker that was not sent.
var errNoSessionKey = errors.New("the group's session key has not been read yet")

// callPeer sends a request to another worker, in the name of the session in its context. The other worker believes the
// signature, so it never gets the caller's password or token.
func (p *peerGroup) callPeer(request *http.Request, body []byte) (*http.Response, error) {
	session, key := access.FromContext(request.Context()), p.worker.Signer().Key
	if key.Secret == nil && p.auth.needsLogin() {
		return nil, errNoSessionKey // unsigned, it would get the rights of this worker's certificate
	}

	request = request.Clone(request.Context())
	if len(body) > 0 {
		request.ContentLength = int64(len(body))
		request.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
		request.Body = io.NopCloser(bytes.NewReader(body))
	}
	if key.Secret != nil {
		key.SignForwarded(request, body, callerOf(session), time.Now())
	}
	return p.client.Do(request)
}

func callerOf(session *access.Session) peer.Caller {
	return peer.Caller{
		User:      session.User,
		Roles:     session.Roles,
		Mechanism: session.Mechanism,
		Address:   session.Address,
		IsLocal:   session.IsLocal(),
	}
}

// peerTransport lets an api.Client make calls to other workers.
type peerTransport struct{ peers *peerGroup }

func (t peerTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Body == nil {
		return t.peers.callPeer(request, nil)
	}

	defer request.Body.Close()
	body, err := io.ReadAll(request.Body) // the signature covers it
	if err != nil {
		return nil, err
	}
	return t.peers.callPeer(request, body)
}

// peerAnswer is what another worker has answered.
type peerAnswer[T any] struct {
	worker string
	value  T
	err    error
}

// warn adds a warning if there was no answer.
func (a peerAnswer[T]) warn(warnings []string) []string {
	if a.err == nil {
		return warnings
	}
	return append(warnings, fmt.Sprintf("the numbers of worker %s are missing: %v", a.worker, a.err))
}

// askPeers makes the same GET call to other workers, in the name of the session in ctx.
func askPeers[T any](ctx context.Context, peers *peerGroup, workers []string, path string) []peerAnswer[T] {
	ctx, cancel := context.WithTimeout(ctx, peerViewTimeout)
	defer cancel()

	answers := make([]peerAnswer[T], len(workers))
	var calls errgroup.Group
	calls.SetLimit(maxPeerCalls)
	for i, worker := range workers {
		calls.Go(func() error {
			answer := &answers[i]
			answer.worker, answer.err = worker, peers.clientOf(worker).Get(ctx, path, &answer.value)
			return nil
		})
	}
	_ = calls.Wait() // the errors are in the answers
	return answers
}

// workerIDOf returns the id of the worker that has a URL. A URL without a host stands for this worker.
func (p *peerGroup) workerIDOf(address string) string {
	if parsed, err := url.Parse(address); err == nil && parsed.Host != "" {
		return parsed.Host
	}
	return p.ownID
}

// clientOf returns a client for another worker. It calls in the name of the session in the context of each call.
func (p *peerGroup) clientOf(worker string) *api.Client {
	scheme := "http://"
	if p.isHTTPS {
		scheme = "https://"
	}
	return &api.Client{Base: scheme + worker, HTTP: &http.Client{Transport: peerTransport{p}}}
}
