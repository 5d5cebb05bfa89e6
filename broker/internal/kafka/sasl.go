package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/wait"
)

// saslState is the login that is under way on a connection. It may be the first, or a later one that renews the session
// (KIP-368).
type saslState struct {
	exchange        login.Exchange // nil: none is under way
	mechanism       string
	hasBareMessages bool
}

// saslHandshake begins a login.
func (s *Server) saslHandshake(r *request, req *kmsg.SASLHandshakeRequest, resp *kmsg.SASLHandshakeResponse) response {
	c := r.conn
	resp.SupportedMechanisms = append([]string{}, c.mechanisms...)

	var err error
	switch earlier := r.session.Mechanism; {
	case len(c.mechanisms) == 0:
		resp.ErrorCode = kerr.IllegalSaslState.Code
		return response{body: resp}
	case c.sasl.exchange != nil, earlier != "" && (req.Version == 0 || req.Mechanism != earlier):
		err = fmt.Errorf("a SaslHandshake came during a login, or to renew one in another way: %w", kerr.IllegalSaslState)
	case !slices.Contains(c.mechanisms, req.Mechanism):
		s.metrics.Refuse(serving.RefusedLogin)
		c.listener.Logins.Refuse(r.session.Origin, "", "the client's mechanism is not enabled")
		err = fmt.Errorf("the mechanism %.30q is not in sasl.enabled.mechanisms: %w", req.Mechanism, kerr.UnsupportedSaslMechanism)
	default:
		c.sasl = saslState{c.listener.Logins.NewExchange(r.session.Origin, req.Mechanism), req.Mechanism, req.Version == 0}
	}

	resp.ErrorCode = errorCode(err)
	return response{body: resp, endsConnection: err}
}

// saslAuthenticate takes one message of a login.
func (s *Server) saslAuthenticate(r *request, req *kmsg.SASLAuthenticateRequest, resp *kmsg.SASLAuthenticateResponse) response {
	c := r.conn
	resp.SASLAuthBytes = []byte{}

	if c.sasl.exchange == nil {
		err := fmt.Errorf("a SaslAuthenticate came without a SaslHandshake: %w", kerr.IllegalSaslState)
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		return response{body: resp, endsConnection: err}
	}

	mechanism := c.sasl.mechanism
	r.turn.end() // logins have limits of their own
	answer, lifetime, err := c.stepLogin(r.ctx, req.SASLAuthBytes)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new(describeLoginFailure(mechanism, err))
		return response{body: resp, endsConnection: err}
	}

	resp.SASLAuthBytes, resp.SessionLifetimeMillis = append(resp.SASLAuthBytes, answer...), lifetime.Milliseconds()
	return response{body: resp}
}

// describeLoginFailure returns the message for the client. For wrong credentials it is Kafka's, which tools look for.
func describeLoginFailure(mechanism string, err error) string {
	switch {
	case !errors.Is(err, login.ErrFailed):
		return "Authentication failed: " + err.Error()
	case mechanism == login.Plain:
		return "Authentication failed: Invalid username or password"
	case strings.HasPrefix(mechanism, "SCRAM"):
		return "Authentication failed during authentication due to invalid credentials with SASL mechanism " + mechanism
	}
	return `{"status":"invalid_token"}`
}

// stepLogin gives a message to the login that is under way. If that completes it, the connection has a new session, which
// is valid for lifetime, or for ever if that is 0.
func (c *conn) stepLogin(ctx context.Context, message []byte) (answer []byte, lifetime time.Duration, err error) {
	answer, identified, err := c.sasl.exchange.Step(ctx, message)
	if identified == nil && err == nil {
		return answer, 0, nil
	}
	c.sasl = saslState{}

	isRenewal := c.session.Mechanism != ""
	if err == nil && isRenewal && identified.User != c.session.User {
		c.listener.Logins.Refuse(c.session.Origin, identified.Mechanism, "a session can't be renewed as another user")
		err = login.ErrFailed
	}
	if err != nil {
		c.server.metrics.Refuse(serving.RefusedLogin)
		wait.Sleep(ctx, c.limits.FailedLoginDelay)
		return nil, 0, err
	}

	if err := c.setIdentity(identified); err != nil {
		return nil, 0, err
	}
	return answer, c.sessionLifetime(), nil
}
