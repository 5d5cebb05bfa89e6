package rest

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/penstockio/penstock/access"
	"github.com/penstockio/penstock/worker/peer"
)

// newPeerClient returns the client for calls to other workers.
func newPeerClient(tlsConfig *tls.Config) *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			DialContext:           (&net.Dialer{Timeout: 5 * time.Second}).DialContext,
			TLSClientConfig:       tlsConfig,
			TLSHandshakeTimeout:   5 * time.Second,
			MaxIdleConnsPerHost:   4,
			IdleConnTimeout:       30 * time.Second,
			ResponseHeaderTimeout: requestTimeout,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// errNoSessionKey is the error of a call to another worker that was not sent.
var errNoSessionKey = errors.New("the group's session key has not been read yet")

// callPeer sends a request to another worker, in the name of the session in its context.
//
// Our workers believe the signature, and never answer a signed call with 401. A worker that does is one of Kafka Connect's, with
// its own users. Only such a worker gets authorization, the caller's header of that name.
func (s *Server) callPeer(request *http.Request, body []byte, authorization string) (*http.Response, error) {
	session, key := access.FromContext(request.Context()), s.worker.Signer().Key
	if key.Secret == nil && s.needsLogin() {
		return nil, errNoSessionKey // unsigned, it would get the rights of this worker's certificate
	}

	send := func() (*http.Response, error) {
		request := request.Clone(request.Context())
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

	answer, err := send()
	if err != nil || answer.StatusCode != http.StatusUnauthorized || authorization == "" {
		return answer, err
	}
	_ = answer.Body.Close()
	request.Header.Set("Authorization", authorization)
	return send()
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

// peerTransport lets an api.Client make calls without a body to other workers.
type peerTransport struct{ server *Server }

func (t peerTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	return t.server.callPeer(request, nil, "")
}
