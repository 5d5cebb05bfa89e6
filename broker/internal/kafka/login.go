package kafka

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
)

// What a client may send before it has logged in. A login takes five requests at most, and the largest has a token.
const (
	maxLoginRequests     = 8
	maxLoginRequestBytes = 64 << 10
)

// logIn does the TLS handshake and the SASL login, as far as the listener has them. It works alone on the connection, before
// the three goroutines begin, and uses none of the budgets. So a client that has not logged in can't take memory from others.
func (c *conn) logIn(ctx context.Context) error {
	l := c.listener
	if l.TLS == nil && len(c.mechanisms) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, c.limits.LoginTimeout)
	defer cancel()
	c.ticket.BeginLogin(cancel)
	defer c.ticket.EndLogin()
	stop := context.AfterFunc(ctx, func() { c.socket.Close() })
	defer stop()

	var err error
	if l.TLS != nil {
		err = c.shakeHands(ctx)
	}
	if err == nil && len(c.mechanisms) > 0 {
		err = c.authenticate(ctx)
	}

	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		c.server.metrics.Refuse(serving.RefusedLoginTimeout)
		return fmt.Errorf("the client has not logged in within %v", c.limits.LoginTimeout)
	}
	return err
}

// shakeHands begins TLS. On a listener without SASL, a client's certificate says who it is.
func (c *conn) shakeHands(ctx context.Context) error {
	l, secured := c.listener, tls.Server(c.socket, c.listener.TLS.Config())
	if err := secured.HandshakeContext(ctx); err != nil {
		if _, isNetworkError := errors.AsType[*net.OpError](err); !isNetworkError && !errors.Is(err, io.EOF) && ctx.Err() == nil {
			c.server.metrics.Refuse(serving.RefusedHandshake)
			l.Logins.Refuse(c.session.Origin, "TLS", err.Error())
		}
		return fmt.Errorf("TLS handshake: %w", err)
	}
	c.netConn = secured

	certificates := secured.ConnectionState().PeerCertificates
	if len(certificates) == 0 {
		return nil
	}
	c.certificates.Store(&certificates)
	if err := l.TLS.Verify(certificates); err != nil { // the files may have changed during the handshake
		return err
	}
	if len(c.mechanisms) > 0 {
		return nil
	}

	identified, err := l.Logins.Certificate(c.session.Origin, certificates[0])
	if err != nil {
		c.server.metrics.Refuse(serving.RefusedLogin)
		return err
	}
	return c.setIdentity(identified)
}

// authenticate serves requests until the client has logged in with SASL.
func (c *conn) authenticate(ctx context.Context) error {
	for range maxLoginRequests {
		data, err := c.readLoginRequest()
		if err != nil {
			return err
		}

		if c.sasl.hasBareMessages {
			err = c.answerBareMessage(ctx, data)
		} else {
			err = c.answerLoginRequest(ctx, data)
		}
		if err != nil || c.session.Mechanism != "" {
			return err
		}
	}

	c.server.metrics.Refuse(refusedLoginRequests)
	return fmt.Errorf("the client has not logged in with %d requests", maxLoginRequests)
}

func (c *conn) readLoginRequest() ([]byte, error) {
	var size int32
	if err := binary.Read(c.netConn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size < 0 || size > maxLoginRequestBytes {
		c.server.metrics.Refuse(refusedLoginSize)
		return nil, fmt.Errorf("a request of %d bytes came before the login, and the limit is %d: is the client's "+
			"security.protocol that of the listener?", size, maxLoginRequestBytes)
	}

	data, err := io.ReadAll(io.LimitReader(c.netConn, int64(size)))
	if err == nil && len(data) < int(size) {
		err = io.ErrUnexpectedEOF
	}
	return data, err
}

// reserveBeforeLogin allows a client that has not logged in only the memory that every connection can always use.
func reserveBeforeLogin(n int64) error {
	if n > connAllowance {
		return errors.New("reading a request: it has too many tagged fields for a request before the login")
	}
	return nil
}

func (c *conn) answerLoginRequest(ctx context.Context, data []byte) error {
	key := kmsg.Key(-1)
	if len(data) >= minRequestBytes {
		key = kmsg.Key(binary.BigEndian.Uint16(data))
	}
	if key != kmsg.ApiVersions && key != kmsg.SASLHandshake && key != kmsg.SASLAuthenticate {
		c.server.metrics.Refuse(serving.RefusedNoLogin)
		if refusal := c.server.access.RefusalOf(c.session.Origin); refusal != nil {
			c.listener.Logins.Refuse(c.session.Origin, "", refusal.Error())
			c.tellRefusal(data, refusal)
			return refusal
		}
		c.listener.Logins.Refuse(c.session.Origin, "", "the client has sent a request without logging in")
		return fmt.Errorf("a %s came before the login: is the client's security.protocol that of the listener?", describeKey(key))
	}

	decoded, err := decodeRequest(data, reserveBeforeLogin)
	if err != nil {
		return err
	}
	resp := response{body: unsupportedApiVersions()}
	if !decoded.isTooNew {
		c.setClientID(decoded.clientID)
		r := &request{ctx: ctx, conn: c, api: decoded.api, session: c.session, body: decoded.body}
		if resp, err = c.callHandler(r); err != nil {
			return err
		}
	}

	encoded, err := appendResponse(nil, decoded.correlationID, resp.body)
	if err != nil {
		return err
	}
	if _, err := c.netConn.Write(encoded); err != nil {
		return err
	}
	return resp.endsConnection
}

// tellRefusal responds with the reason for a refusal if a request is a DescribeCluster. The other requests with which a client
// can begin have no field for a message.
func (c *conn) tellRefusal(data []byte, refusal error) {
	if len(data) < minRequestBytes || kmsg.Key(binary.BigEndian.Uint16(data)) != kmsg.DescribeCluster {
		return
	}
	decoded, err := decodeRequest(data, reserveBeforeLogin)
	if err != nil || decoded.isTooNew {
		return
	}

	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.Version = decoded.body.GetVersion()
	resp.ErrorCode, resp.ErrorMessage = kerr.ClusterAuthorizationFailed.Code, new(refusal.Error())
	if encoded, err := appendResponse(nil, decoded.correlationID, resp); err == nil {
		_, _ = c.netConn.Write(encoded) // the connection ends in any case
	}
}

// answerBareMessage serves a message of SASL that is not inside a request. Those follow a SaslHandshake of version 0. There
// is no way to say that the login has failed, other than to close the connection.
func (c *conn) answerBareMessage(ctx context.Context, message []byte) error {
	answer, _, err := c.stepLogin(ctx, message)
	if err != nil {
		return err
	}

	_, err = c.netConn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(answer))), answer...))
	return err
}

// reauthenticationGrace is how long a connection stays open after its session has expired, so that the client can log in again.
const reauthenticationGrace = 10 * time.Second

// setIdentity makes a session that of the connection, and has the connection end with it.
func (c *conn) setIdentity(identified *access.Session) error {
	if c.identity.Load().Mechanism == "" {
		if err := c.server.addConnOfUser(c, identified.User); err != nil {
			return err
		}
		c.chargeMemoryTo(identified.User)
	}
	if certificates := c.certificates.Load(); certificates != nil && time.Now().After((*certificates)[0].NotAfter) {
		return errors.New("the client's certificate has expired")
	}

	c.session = &session{Session: identified, peer: c.session.peer, clientID: c.session.clientID}
	c.identity.Store(identified)
	c.quotas = nil

	c.stopExpiry()
	if lifetime := c.sessionLifetime(); lifetime != 0 {
		if len(c.mechanisms) > 0 {
			lifetime += reauthenticationGrace
		}
		c.stopExpiry = time.AfterFunc(lifetime, func() { c.endSession("the session has expired") }).Stop
	}
	return identified.Ended() // the user may have been disabled before endSessions could see this connection
}

// chargeMemoryTo makes the requests and responses of the connection count for a user.
func (c *conn) chargeMemoryTo(user string) {
	c.requestShare.setUser(user)
	c.responseShare.setUser(user)
}

// sessionLifetime returns for how long the client's login is valid from now on, or 0 if it does not expire.
func (c *conn) sessionLifetime() (lifetime time.Duration) {
	shorten := func(limit time.Duration) {
		if limit = max(limit, time.Millisecond); lifetime == 0 || limit < lifetime {
			lifetime = min(limit, 10*365*24*time.Hour) // so that the grace can be added
		}
	}

	if until := c.session.Until; !until.IsZero() {
		shorten(time.Until(until))
	}
	if certificates := c.certificates.Load(); certificates != nil {
		shorten(time.Until((*certificates)[0].NotAfter))
	}
	if c.listener.MaxSessionTime > 0 && len(c.mechanisms) > 0 {
		shorten(c.listener.MaxSessionTime)
	}
	return lifetime
}
