package rocketmq

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"

	"google.golang.org/grpc/credentials"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/audit"
)

// connection is a client's socket, with what the server knows about it. gRPC gives it to handlers as their AuthInfo.
type connection struct {
	net.Conn
	server *Server
	ticket *admission.Ticket
	origin access.Origin
	peeked []byte // was read to find the protocol, and is read again

	isReady      atomic.Bool         // the handshake is done
	certificates []*x509.Certificate // of the client; set before isReady
	lastLogin    atomic.Pointer[loginResult]

	pending     pendingLogin
	holders     holders
	unconfirmed unconfirmedResponses

	requestBytes atomic.Int64 // its part of requestMemory.first
	unreadBytes  atomic.Int64 // of large responses that the client has yet to read
}

// AuthType implements credentials.AuthInfo.
func (c *connection) AuthType() string { return "rocketmq" }

func (c *connection) Read(p []byte) (int, error) {
	if len(c.peeked) == 0 {
		return c.Conn.Read(p)
	}

	n := copy(p, c.peeked)
	c.peeked = c.peeked[n:]
	return n, nil
}

// Close closes the socket, and stops counting it for the limits.
func (c *connection) Close() error {
	c.server.connections.Remove(c)
	c.endPendingLogin()
	c.ticket.Close()
	defer c.holders.noteDisconnect(c.server.ShareGroups)
	return c.Conn.Close()
}

// abort closes the connection because of what its client has done. The reason is a label of the metric of refusals.
func (c *connection) abort(reason string) {
	if c.Close() == nil {
		c.server.metrics.Refuse(reason)
		c.server.refusalLog.Log(c.server.log, slog.LevelWarn, "ending a connection",
			"peer", c.RemoteAddr().String(), "reason", reason)
	}
}

// closeHandshaking closes the connections that can't have a request yet. gRPC would wait for their timeout.
func (s *Server) closeHandshaking() {
	for _, c := range s.connections.List() {
		if !c.isReady.Load() {
			_ = c.Close()
		}
	}
}

// closeUntrustedConnections closes the connections whose certificates are not trusted any more.
func (s *Server) closeUntrustedConnections() {
	for _, c := range s.connections.List() {
		if !c.isReady.Load() {
			continue
		}
		if err := s.config.TLS.Verify(c.certificates); err != nil {
			if last := c.lastLogin.Load(); last != nil {
				last.session.Record(audit.Session, "", err.Error())
			}
			c.abort(serving.RefusedSessionEnded)
		}
	}
}

// admittingListener returns only the connections that are within the limits.
type admittingListener struct {
	net.Listener
	server   *Server
	acceptor *serving.Acceptor
}

func (l admittingListener) Accept() (net.Conn, error) {
	socket, ticket, err := l.acceptor.Next(l.server.draining)
	if err != nil {
		return nil, err
	}

	origin := l.server.Access.OriginOf(socket, "rocketmq", ListenerName)
	c := &connection{Conn: socket, server: l.server, ticket: ticket, origin: origin}
	l.server.connections.Add(c)
	return c, nil
}

// handshaker lets one port take both TLS and plain HTTP/2. It implements credentials.TransportCredentials.
type handshaker struct {
	server *Server
	tls    *tls.Config
}

func newHandshaker(s *Server) handshaker {
	config := &tls.Config{Certificates: []tls.Certificate{s.config.SelfSigned}, MinVersion: tls.VersionTLS12}
	if s.config.TLS != nil {
		config = s.config.TLS.Config()
	}
	return handshaker{server: s, tls: withHTTP2(config)}
}

// withHTTP2 returns a configuration that agrees on HTTP/2 with ALPN, which gRPC's clients demand.
func withHTTP2(config *tls.Config) *tls.Config {
	config = config.Clone()
	config.NextProtos = []string{"h2"}
	if current := config.GetConfigForClient; current != nil {
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := current(hello)
			if chosen == nil {
				return nil, err
			}
			return withHTTP2(chosen), err
		}
	}
	return config
}

// The first byte of TLS, and the first bytes of HTTP/2.
const (
	tlsHandshake = 0x16
	http2Preface = "PRI "
)

func (h handshaker) ServerHandshake(socket net.Conn) (net.Conn, credentials.AuthInfo, error) {
	s, c := h.server, socket.(*connection)
	c.beginPendingLogin()

	first := make([]byte, len(http2Preface))
	if _, err := io.ReadFull(c.Conn, first); err != nil {
		return nil, nil, err
	}
	c.peeked = first

	var err error
	switch {
	case first[0] == tlsHandshake:
		socket, err = h.beginTLS(c)
	case first[0] <= 1: // a frame of that protocol begins with its length, which is at most 16 MiB
		s.metrics.Refuse(serving.RefusedProtocol)
		err = errors.New("the client seems to use the remoting protocol of RocketMQ 4.x, or Kafka's; " +
			"this port serves only the gRPC clients of RocketMQ 5, and --namesrv-listen serves the classic ones")
	case !bytes.Equal(first, []byte(http2Preface)):
		s.metrics.Refuse(serving.RefusedProtocol)
		err = errors.New("the client uses neither TLS nor HTTP/2; this port serves only the gRPC clients of RocketMQ 5")
	case s.config.RequiresTLS:
		s.metrics.Refuse(serving.RefusedPlaintext)
		err = errors.New("the client does not use TLS, which the listener requires")
	}
	if err != nil {
		s.refusalLog.Log(s.log, slog.LevelWarn, "refusing a connection", "peer", c.RemoteAddr().String(), "error", err)
		return nil, nil, err
	}

	c.isReady.Store(true)
	if s.allowsAnonymous() {
		c.endPendingLogin()
	}
	return socket, c, nil
}

func (h handshaker) beginTLS(c *connection) (net.Conn, error) {
	secured := tls.Server(c, h.tls)
	if err := secured.Handshake(); err != nil {
		if _, isNetworkError := errors.AsType[*net.OpError](err); !isNetworkError && !errors.Is(err, io.EOF) {
			h.server.metrics.Refuse(serving.RefusedHandshake)
			h.server.config.Logins.Refuse(c.origin, "TLS", err.Error())
		}
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}

	c.certificates = secured.ConnectionState().PeerCertificates
	if len(c.certificates) > 0 { // the files may have changed during the handshake
		return secured, h.server.config.TLS.Verify(c.certificates)
	}
	return secured, nil
}

func (handshaker) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.ErrUnsupported
}

func (handshaker) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

func (h handshaker) Clone() credentials.TransportCredentials { return h }

func (handshaker) OverrideServerName(string) error { return nil }
