package remoting

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
)

const (
	// readBufferBytes is also the size up to which a request counts as small.
	readBufferBytes = 32 << 10

	// maxFrameBytes is RocketMQ's limit, which clients also apply to responses.
	maxFrameBytes = 16 << 20

	// requestOverhead is the memory that a request in flight takes besides its frame.
	requestOverhead = 4 << 10

	// A connection is not read while its requests in flight, or its unsent responses, take more than these.
	connectionRequestBytes  = 8 << 20
	connectionResponseBytes = 8 << 20

	tlsHandshake = 0x16 // the first byte of TLS
)

// connection is a client's socket, with what the server knows about the client.
type connection struct {
	server *Server
	socket net.Conn
	stream net.Conn // the socket, or TLS on top of it
	ticket *admission.Ticket
	origin access.Origin

	remote    string         // the client's host:port
	storeHost netip.AddrPort // the broker's address in messages and their ids

	ctx    context.Context // ends when no further request will be read
	cancel context.CancelFunc

	certificates atomic.Pointer[[]*x509.Certificate] // nil until the handshake is done
	lastLogin    atomic.Pointer[login]
	pools        atomic.Pointer[pools] // from which its next request takes memory
	usesBinary   atomic.Bool           // the encoding of the client's last header

	// Only the goroutine that reads uses these.
	reader         *bufio.Reader
	clientID       string // empty until a heartbeat has named it
	isLoginPending bool
	loginTimeout   *time.Timer // nil unless a pending login has a deadline
	failedLogins   int
	nextQueue      int32 // for sends that leave the choice to the server

	reading  stopwatch // of a large request
	requests budget
	inFlight sync.WaitGroup
	appender appender
	outbox   outbox
}

func (s *Server) newConnection(socket net.Conn, ticket *admission.Ticket) *connection {
	c := &connection{
		server:   s,
		socket:   socket,
		stream:   socket,
		ticket:   ticket,
		origin:   s.Access.OriginOf(socket, "rocketmq", ListenerName),
		remote:   socket.RemoteAddr().String(),
		requests: budget{limit: connectionRequestBytes},
	}
	c.ctx, c.cancel = context.WithCancel(s.draining)
	c.outbox = outbox{conn: c, memory: budget{limit: connectionResponseBytes}}
	c.pools.Store(s.strangers)

	var err error
	if c.storeHost, err = netip.ParseAddrPort(s.config.AdvertisedAddress); err != nil {
		c.storeHost, _ = netip.ParseAddrPort(socket.LocalAddr().String()) // an id has no room for a host's name
	}
	return c
}

// brokerAddress returns the address at which the client is told to find the broker.
func (c *connection) brokerAddress() string {
	return cmp.Or(c.server.config.AdvertisedAddress, c.socket.LocalAddr().String())
}

// serve reads requests until the connection ends. Afterwards it answers those in flight, if the client still listens.
func (c *connection) serve() {
	s := c.server
	c.beginPendingLogin()

	err := c.handshake()
	if err == nil && s.allowsAnonymous() {
		c.endPendingLogin()
	}
	for err == nil {
		err = c.serveRequest()
	}

	c.cancel()
	c.endPendingLogin()
	s.leaveGroups(c)
	s.producers.removeAll(c)
	c.inFlight.Wait()
	c.outbox.finish()

	c.close()
	c.ticket.Close()
	s.connections.Remove(c)
}

// close closes the socket, and reports whether it was open. The goroutine that reads then cleans up.
func (c *connection) close() bool {
	c.cancel()
	return c.socket.Close() == nil
}

// abort closes the connection because of what its client has done. The reason is a label of the metric of refusals.
func (c *connection) abort(reason string, cause error) {
	if s := c.server; c.close() {
		s.metrics.Refuse(reason)
		s.refusalLog.Log(s.log, slog.LevelWarn, "ending a connection", "peer", c.remote, "reason", reason, "error",
			fmt.Sprintf("%.300v", cause)) // it may quote the client
	}
}

// evictIfStalled implements [holder].
func (c *connection) evictIfStalled() {
	if c.reading.hasLasted(stallUnderPressure) || c.outbox.writing.hasLasted(stallUnderPressure) {
		c.abort(serving.RefusedSlowClient, errors.New("the client is slow, and others wait for its memory"))
	}
}

// handshake lets one port take both TLS and plain text.
func (c *connection) handshake() error {
	s := c.server
	c.reader = bufio.NewReaderSize(c.socket, readBufferBytes)
	first, err := c.peek(1, clientTimeout)
	if err != nil {
		return err
	}

	var certificates []*x509.Certificate
	if first[0] == tlsHandshake {
		certificates, err = c.beginTLS()
	} else if s.config.RequiresTLS {
		err = errors.New("the client does not use TLS, which the listener requires")
		c.abort(serving.RefusedPlaintext, err)
	}
	c.certificates.Store(&certificates)
	return err
}

// bufferedSocket reads a socket through the buffer that has its first bytes.
type bufferedSocket struct {
	net.Conn
	reader io.Reader
}

func (b bufferedSocket) Read(p []byte) (int, error) { return b.reader.Read(p) }

func (c *connection) beginTLS() ([]*x509.Certificate, error) {
	s := c.server
	secured := tls.Server(bufferedSocket{c.socket, c.reader}, s.tls)
	ctx, cancel := context.WithTimeout(c.ctx, s.config.LoginTimeout)
	defer cancel()

	err := secured.HandshakeContext(ctx)
	certificates := secured.ConnectionState().PeerCertificates
	if err == nil && len(certificates) > 0 { // the files may have changed during the handshake
		err = s.config.TLS.Verify(certificates)
	}
	if err != nil {
		s.config.Logins.Refuse(c.origin, "TLS", err.Error())
		c.abort(serving.RefusedHandshake, err)
		return nil, err
	}

	c.stream, c.reader = secured, bufio.NewReaderSize(secured, readBufferBytes)
	return certificates, nil
}

// peek returns the next n bytes without consuming them. They have to arrive within the timeout.
func (c *connection) peek(n int, timeout time.Duration) ([]byte, error) {
	if c.reader.Buffered() < n {
		if err := c.setReadTimeout(timeout); err != nil {
			return nil, err
		}
	}
	return c.reader.Peek(n)
}

// setReadTimeout returns an error once the server drains, since it may have replaced the deadline that ends the
// reading.
func (c *connection) setReadTimeout(timeout time.Duration) error {
	return cmp.Or(c.socket.SetReadDeadline(time.Now().Add(timeout)), c.ctx.Err())
}

// serveRequest reads a request and begins to serve it. An error ends the connection.
func (c *connection) serveRequest() error {
	if _, err := c.peek(1, clientTimeout); err != nil {
		return err
	}
	c.noteIfLoggedOut()
	if err := c.outbox.awaitRoom(); err != nil {
		return err
	}

	r := &request{conn: c, server: c.server, pools: c.pools.Load()}
	c.inFlight.Add(1)
	data, err := c.readFrame(r)
	if errors.Is(err, os.ErrDeadlineExceeded) && c.ctx.Err() == nil {
		c.abort(serving.RefusedReadTimeout, fmt.Errorf("a request has not arrived within %v", c.server.config.StallTimeout))
	}
	if err == nil {
		if r.Frame, err = wire.Decode(data); err != nil {
			c.abort(serving.RefusedUndecodable, err)
		}
	}
	if err != nil || r.Flag&wire.FlagResponse != 0 { // the server's own requests need no response
		r.finish()
		return err
	}

	c.usesBinary.Store(r.IsBinary)
	r.serve()
	if c.failedLogins > maxFailedLogins {
		err = errors.New("the client keeps sending requests without valid credentials")
		c.abort(serving.RefusedLogin, err)
	}
	return err
}

// readFrame reads the bytes of a request, within the limits of memory. A small request takes memory only when it is
// complete, so a slow client can't keep that memory from others. The signature covers the body, so the memory counts
// for whoever has sent the request before this one.
func (c *connection) readFrame(r *request) ([]byte, error) {
	s := c.server
	prefix, err := c.peek(wire.PrefixSize, s.config.StallTimeout)
	if err != nil {
		return nil, err
	}
	size, err := wire.Size(prefix, max(maxFrameBytes, s.config.MaxBodyBytes+wire.MaxHeaderBytes))
	if err != nil {
		c.abort(serving.RefusedProtocol, err)
		return nil, err
	}
	if _, err := c.peek(min(size, readBufferBytes), s.config.StallTimeout); err != nil {
		return nil, err
	}

	pool := r.pools.smallRequests
	if size > readBufferBytes {
		pool = r.pools.largeRequests
	}
	if err := r.hold(&c.requests, size+requestOverhead); err != nil {
		return nil, err
	}
	if err := r.hold(pool, size+requestOverhead); err != nil {
		return nil, err
	}

	if size > readBufferBytes {
		c.reading.start()
		defer c.reading.stop()
		if err := c.setReadTimeout(s.config.StallTimeout); err != nil {
			return nil, err
		}
	}
	data := make([]byte, size)
	_, err = io.ReadFull(c.reader, data)
	return data, err
}
