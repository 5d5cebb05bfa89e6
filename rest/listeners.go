package rest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"

	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/localsocket"
	"github.com/penstockio/penstock/internal/access/servertls"
)

// Listen opens listeners. addresses is a comma separated list of host:port, http://host:port or https://host:port. Without a
// host a listener is open on every interface.
func Listen(addresses string) ([]net.Listener, error) {
	var listeners []net.Listener
	for address := range strings.SplitSeq(addresses, ",") {
		listener, err := listen(strings.TrimSpace(address))
		if err != nil {
			for _, other := range listeners {
				_ = other.Close()
			}
			return nil, err
		}
		listeners = append(listeners, listener)
	}
	return listeners, nil
}

// Unopened is like Listen, but opens no port. Its listeners are only for checking a configuration.
func Unopened(addresses string) ([]net.Listener, error) {
	var listeners []net.Listener
	for address := range strings.SplitSeq(addresses, ",") {
		hostPort, isHTTPS := splitScheme(strings.TrimSpace(address))
		resolved, err := net.ResolveTCPAddr("tcp", hostPort)
		if err != nil {
			return nil, fmt.Errorf("reading the address of the REST listener (listeners=%s): %w", address, err)
		}

		var listener net.Listener = unopenedListener{resolved}
		if isHTTPS {
			listener = httpsListener{listener}
		}
		listeners = append(listeners, listener)
	}
	return listeners, nil
}

type unopenedListener struct{ address net.Addr }

func (l unopenedListener) Addr() net.Addr          { return l.address }
func (unopenedListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (unopenedListener) Close() error              { return nil }

func splitScheme(address string) (hostPort string, isHTTPS bool) {
	hostPort = strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(address), "http://"), "/")
	return strings.CutPrefix(hostPort, "https://")
}

func listen(address string) (net.Listener, error) {
	hostPort, isHTTPS := splitScheme(address)
	listener, err := net.Listen("tcp", hostPort)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("opening the REST listener on %s: the port is in use by another process: "+
			"stop it, or choose another with --rest-listen", hostPort)
	case err != nil:
		return nil, fmt.Errorf("opening the REST listener (listeners=%s): %w", address, err)
	case isHTTPS:
		return httpsListener{listener}, nil
	}
	return listener, nil
}

// httpsListener marks a listener on which the server has to speak TLS.
type httpsListener struct{ net.Listener }

// IsHTTPS reports whether a listener from Listen is one for https.
func IsHTTPS(listener net.Listener) bool {
	_, isHTTPS := listener.(httpsListener)
	return isHTTPS
}

// IsLoopback reports whether only this machine can reach a listener.
func IsLoopback(listener net.Listener) bool {
	address, isTCP := listener.Addr().(*net.TCPAddr)
	return !isTCP || address.IP.IsLoopback()
}

// endpoint is a listener with the server that serves it.
type endpoint struct {
	*http.Server
	listener net.Listener

	tls     *servertls.Server // nil: it serves plain HTTP
	isAdmin bool              // it is one of Config.AdminListeners
	isLocal bool              // it is Config.Socket
}

// requestsBeforeLogin is how many requests a connection may make in a second without logging in.
const requestsBeforeLogin = 20

// connection is a connection over TCP that was admitted.
type connection struct {
	net.Conn
	origin         access.Origin
	ticket         *admission.Ticket
	anonymousCalls *rate.Limiter
	isKept         bool // it counts for a user, see guardedCall.keepConnection

	// publishesTo is the path to which it has last published events, see isFromPublisher.
	publishesTo string

	open context.Context // ends with Close
	end  context.CancelFunc

	// hasUnreadRequest is set from the first byte of a request until its handler runs.
	hasUnreadRequest atomic.Bool
}

func (c *connection) Close() error {
	c.end()
	c.ticket.Close()
	return c.Conn.Close()
}

// CloseWrite lets a client read the answer to a request whose body was not read.
func (c *connection) CloseWrite() error {
	if conn, isTCP := c.Conn.(*net.TCPConn); isTCP {
		return conn.CloseWrite()
	}
	return nil
}

// connectionOf returns the connection below one of an HTTP server, or nil for one of the local socket.
func connectionOf(conn net.Conn) *connection {
	if encrypted, isTLS := conn.(*tls.Conn); isTLS {
		conn = encrypted.NetConn()
	}
	c, _ := conn.(*connection)
	return c
}

// admittingListener is the listener of an endpoint, with its limits and TLS.
type admittingListener struct {
	net.Listener
	server *Server
	gate   *admission.Gate
	tls    *servertls.Server
}

func (l admittingListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}

		c := &connection{Conn: conn, anonymousCalls: rate.NewLimiter(requestsBeforeLogin, requestsBeforeLogin)}
		c.open, c.end = context.WithCancel(context.Background())
		c.ticket, err = l.gate.Admit(l.server.running, c, admission.AddressOf(conn))
		if err != nil {
			c.end()
			_ = conn.Close() // the gate has counted it
			continue
		}
		c.origin = l.server.access.OriginOf(conn, "rest", l.Addr().String())
		if l.server.auth.needsLogin() || l.server.access.RefusalOf(c.origin) != nil {
			c.ticket.BeginLogin(nil)
		}

		if l.tls != nil {
			return tls.Server(c, l.tls.Config()), nil
		}
		return c, nil
	}
}

// admitting returns the listener from which an endpoint's server gets its connections.
func (s *Server) admitting(e *endpoint) net.Listener {
	if e.isLocal {
		return e.listener
	}
	return admittingListener{
		Listener: e.listener,
		server:   s,
		gate:     admission.NewGate(s.cfg.Limits, s.refusals.count),
		tls:      e.tls,
	}
}

// noteState notices the requests and handshakes that the HTTP server refuses by itself, without calling a handler.
func (s *Server) noteState(e *endpoint, conn net.Conn, state http.ConnState) {
	c := connectionOf(conn)
	if c == nil {
		return
	}
	if wasUnread := c.hasUnreadRequest.Swap(state == http.StateActive); wasUnread && state == http.StateClosed {
		s.refusals.count(badHeaders)
	}

	encrypted, isTLS := conn.(*tls.Conn)
	if !isTLS || state != http.StateClosed {
		return
	}
	err := encrypted.HandshakeContext(s.running) // it returns the outcome of the handshake that was made
	if err != nil && !errors.Is(err, io.EOF) {   // checks of load balancers only connect
		s.refusals.count(badHandshake)
		if e.tls.AsksForCertificates() && s.auth.needsLogin() {
			s.auth.logins.Refuse(e.originOf(conn), "mTLS", err.Error())
		}
	}
}

// originOf returns where a client of the endpoint comes from. conn is nil for a call that was made without a network.
func (e *endpoint) originOf(conn net.Conn) access.Origin {
	if c := connectionOf(conn); c != nil {
		return c.origin
	}
	return access.Origin{Interface: "rest", Listener: e.listener.Addr().String()}
}

type connKey struct{}

// withConn returns the context of a connection's calls. It ends when the gate closes the connection, which the HTTP
// server does not notice while a call with a body waits for its password to be checked.
func withConn(ctx context.Context, conn net.Conn) context.Context {
	if c := connectionOf(conn); c != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		context.AfterFunc(c.open, cancel)
	}
	return context.WithValue(ctx, connKey{}, conn)
}

// connOf returns the connection over which a request has come, or nil.
func connOf(r *http.Request) net.Conn {
	conn, _ := r.Context().Value(connKey{}).(net.Conn)
	return conn
}

// localUser returns the name under which a client of the local socket is audited.
func localUser(conn net.Conn) (name string, isLocal bool) {
	local, isLocal := conn.(*localsocket.Conn)
	if !isLocal {
		return "", false
	}
	return fmt.Sprintf("uid-%d", local.UID), true
}

// schemeOf returns the beginning of the URL that a client has called.
func schemeOf(r *http.Request) string {
	if r.TLS != nil {
		return "https://"
	}
	return "http://"
}
