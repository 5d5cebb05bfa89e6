package rocketmq

import (
	"crypto/x509"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/penstockio/penstock/access"
	"github.com/penstockio/penstock/access/admission"
	"github.com/penstockio/penstock/access/audit"
	"github.com/penstockio/penstock/broker/internal/leangrpc"
)

// connection is a client's socket, with what the server knows about it.
type connection struct {
	net.Conn
	server *Server
	ticket *admission.Ticket
	origin access.Origin
	peeked []byte // was read to find the protocol, and is read again

	isReady      atomic.Bool         // the handshake is done
	certificates []*x509.Certificate // of the client; set before isReady
	lastLogin    atomic.Pointer[loginResult]
	countedUser  string // under the lock of connections

	holders holders

	requestBytes atomic.Int64 // its part of requestMemory.first
	unreadBytes  atomic.Int64 // of large responses that the client has yet to read
}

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
	c.server.connections.remove(c)
	c.ticket.Close()
	defer c.holders.noteDisconnect(c.server.ShareGroups)
	return c.Conn.Close()
}

// abort closes the connection because of what its client has done. The reason is a label of the metric of refusals.
func (c *connection) abort(reason string) {
	if c.Close() == nil {
		c.noteAbort(reason)
	}
}

func (c *connection) noteAbort(reason string, details ...any) {
	s := c.server
	s.metrics.refuse(reason)
	details = append([]any{"peer", c.RemoteAddr().String(), "reason", reason}, details...)
	s.refusalLog.Log(s.log, slog.LevelWarn, "ending a connection", details...)
}

// connections has the open connections. It is safe for concurrent use.
type connections struct {
	mu     sync.Mutex
	all    map[*connection]struct{}
	byUser map[string]int

	isDraining bool
	serving    sync.WaitGroup
}

// add begins to serve a connection. It returns false after stopAdding.
func (cs *connections) add(c *connection) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	if !cs.isDraining {
		cs.all[c] = struct{}{}
		cs.serving.Go(c.serve)
	}
	return !cs.isDraining
}

func (cs *connections) stopAdding() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.isDraining = true
}

func (cs *connections) remove(c *connection) {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	delete(cs.all, c)
	if cs.byUser[c.countedUser]--; cs.byUser[c.countedUser] <= 0 {
		delete(cs.byUser, c.countedUser)
	}
	c.countedUser = ""
}

// countFor counts a connection for the first user who logs in on it. It returns false if that user has too many.
func (cs *connections) countFor(user string, c *connection, limit int) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	if _, isOpen := cs.all[c]; !isOpen || c.countedUser != "" {
		return true
	}
	if cs.byUser[user] >= limit {
		return false
	}
	cs.byUser[user]++
	c.countedUser = user
	return true
}

func (cs *connections) list() []*connection {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return slices.Collect(maps.Keys(cs.all))
}

// closeUntrustedConnections closes the connections whose certificates are not trusted any more.
func (s *Server) closeUntrustedConnections() {
	for _, c := range s.connections.list() {
		if !c.isReady.Load() {
			continue
		}
		if err := s.config.TLS.Verify(c.certificates); err != nil {
			if last := c.lastLogin.Load(); last != nil {
				last.session.Record(audit.Session, "", err.Error())
			}
			c.abort(refusedSessionEnded)
		}
	}
}

// admit serves a socket in a new goroutine, if it is within the limits.
func (s *Server) admit(gate *admission.Gate, socket net.Conn) {
	origin := access.Origin{Interface: "rocketmq", Listener: ListenerName, Address: admission.AddressOf(socket)}
	ticket, err := gate.Admit(s.draining, socket, origin.Address)
	if err != nil {
		socket.Close()
		s.refusalLog.Log(s.log, slog.LevelWarn, "refusing a connection", "peer", socket.RemoteAddr().String(), "error", err)
		return
	}

	c := &connection{Conn: socket, server: s, ticket: ticket, origin: origin}
	if !s.connections.add(c) {
		_ = c.Close()
	}
}

// serve serves the connection until it ends.
func (c *connection) serve() {
	s := c.server
	defer func() { _ = c.Close() }()
	socket, err := c.handshake()
	if err != nil {
		return
	}

	config := s.grpc
	config.Handle = c.handle
	switch err := leangrpc.NewConn(socket, &config).Serve(s.draining); {
	case errors.Is(err, leangrpc.ErrReadStalled):
		c.noteAbort(refusedReadTimeout, "error", err)
	case errors.Is(err, leangrpc.ErrWriteStalled):
		c.noteAbort(refusedWriteTimeout, "error", err)
	case errors.Is(err, leangrpc.ErrProtocol):
		c.noteAbort(refusedProtocol, "error", err)
	}
}
