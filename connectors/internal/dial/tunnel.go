package dial

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"
)

// tunnels has a *tunnel for each SSHConfig that this process has used.
var tunnels sync.Map

// tunnel opens connections through one SSH server. It logs in again when its session has ended.
type tunnel struct {
	config SSHConfig

	// turn is a lock that a caller can stop waiting for. It guards current, and is held during a login.
	turn    chan struct{}
	current *session // nil before the first login
}

func tunnelFor(config SSHConfig) *tunnel {
	t, _ := tunnels.LoadOrStore(config, &tunnel{config: config, turn: make(chan struct{}, 1)})
	return t.(*tunnel)
}

func (t *tunnel) dial(ctx context.Context, address string) (net.Conn, error) {
	s, err := t.acquire(ctx)
	if err != nil {
		return nil, err
	}

	channel, err := s.client.DialContext(ctx, "tcp", address)
	if err != nil {
		s.release()
		if _, isRefusal := errors.AsType[*ssh.OpenChannelError](err); isRefusal || ctx.Err() != nil {
			return nil, t.config.forwardingError(address, err)
		}
		return nil, t.config.unreachableError(err)
	}
	return bridge(channel, address, s.release)
}

// acquire returns a session that stays open until it is released, unless it breaks. It logs in if necessary.
func (t *tunnel) acquire(ctx context.Context) (*session, error) {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return nil, t.config.unreachableError(ctx.Err())
	}

	if t.current != nil && t.current.acquire() {
		return t.current, nil
	}
	s, err := logIn(ctx, t.config)
	if err != nil {
		return nil, t.config.loginError(err)
	}
	t.current = s
	return s, nil
}

// session is one SSH connection.
type session struct {
	client *ssh.Client
	socket *watchedConn

	mu         sync.Mutex
	users      int
	releasedAt time.Time
}

// logIn returns a session that has one user.
func logIn(ctx context.Context, c SSHConfig) (*session, error) {
	config, err := c.clientConfig()
	if err != nil {
		return nil, err
	}
	conn, err := (&net.Dialer{Timeout: c.timeout()}).DialContext(ctx, "tcp", c.address())
	if err != nil {
		return nil, err
	}

	socket := &watchedConn{Conn: conn, timeout: c.timeout()}
	stopWatching := context.AfterFunc(ctx, func() { _ = socket.Close() })
	secure, channels, requests, err := ssh.NewClientConn(socket, c.address(), config)
	if !stopWatching() {
		return nil, ctx.Err()
	}
	if err != nil { // the library has closed the socket
		return nil, err
	}

	s := &session{client: ssh.NewClient(secure, channels, requests), socket: socket, users: 1}
	go s.keepAlive(c.timeout())
	return s, nil
}

// acquire adds a user, and reports whether the session is still open.
func (s *session) acquire() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.socket.isClosed.Load() {
		return false
	}
	s.users++
	return true
}

func (s *session) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.users, s.releasedAt = s.users-1, time.Now()
}

// keepAlive asks the server for a response three times within the timeout, so that only a broken session is silent for that long.
// It ends with the session.
func (s *session) keepAlive(timeout time.Duration) {
	defer func() { _ = s.socket.Close() }()

	for !s.closeIfUnusedFor(timeout) {
		time.Sleep(timeout / 3)
		if _, _, err := s.client.SendRequest("keepalive@openssh.com", true, nil); err != nil {
			return
		}
	}
}

// closeIfUnusedFor reports whether it has closed the session.
func (s *session) closeIfUnusedFor(limit time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.users > 0 || time.Since(s.releasedAt) < limit {
		return false
	}
	_ = s.socket.Close()
	return true
}

// watchedConn is a connection that is closed when its peer has been silent for too long. The SSH library reads from it all the time.
type watchedConn struct {
	net.Conn
	timeout  time.Duration
	isClosed atomic.Bool
}

func (c *watchedConn) Read(b []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.timeout)) // it fails only if the read does
	n, err := c.Conn.Read(b)
	if err != nil {
		_ = c.Close()
	}
	return n, err
}

func (c *watchedConn) Close() error {
	c.isClosed.Store(true)
	return c.Conn.Close()
}
