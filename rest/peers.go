package rest

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/internal/peer"
)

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
func (s *Server) callPeer(request *http.Request, body []byte) (*http.Response, error) {
	session, key := access.FromContext(request.Context()), s.worker.Signer().Key
	if key.Secret == nil && s.needsLogin() {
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
	return s.peers.Do(request)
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
type peerTransport struct{ server *Server }

func (t peerTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Body == nil {
		return t.server.callPeer(request, nil)
	}

	defer request.Body.Close()
	body, err := io.ReadAll(request.Body) // the signature covers it
	if err != nil {
		return nil, err
	}
	return t.server.callPeer(request, body)
}
