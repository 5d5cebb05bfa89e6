package leanhttp

import (
	"crypto/tls"
	"net"
	"slices"
	"sync"
)

// rereadConn is a connection of which some bytes were read, and are read again.
type rereadConn struct {
	net.Conn
	unread []byte
}

// rereadTLSConn is the same with TLS. net/http finds out about that by the method ConnectionState.
type rereadTLSConn struct{ *rereadConn }

// withUnread returns a connection that begins with a copy of some bytes. It wraps the original only once, however often
// that changes hands.
func withUnread(conn net.Conn, unread []byte) net.Conn {
	c := &rereadConn{Conn: conn}
	if earlier, isWrapped := conn.(interface{ reread() *rereadConn }); isWrapped {
		*c = *earlier.reread()
	}
	c.unread = slices.Concat(unread, c.unread)

	if _, isTLS := c.Conn.(*tls.Conn); isTLS {
		return rereadTLSConn{c}
	}
	return c
}

// Unwrap returns the connection that the listener has accepted, for one that a hook of the HTTP server gets.
func Unwrap(conn net.Conn) net.Conn {
	if c, isWrapped := conn.(interface{ reread() *rereadConn }); isWrapped {
		return c.reread().Conn
	}
	return conn
}

func (c *rereadConn) reread() *rereadConn { return c }

func (c *rereadConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}

	n := copy(p, c.unread)
	if c.unread = c.unread[n:]; len(c.unread) == 0 {
		c.unread = nil
	}
	return n, nil
}

// CloseWrite lets a client read the response to a request whose body was not read.
func (c *rereadConn) CloseWrite() error {
	if conn, canClose := c.Conn.(interface{ CloseWrite() error }); canClose {
		return conn.CloseWrite()
	}
	return nil
}

func (c rereadTLSConn) ConnectionState() tls.ConnectionState {
	return c.Conn.(*tls.Conn).ConnectionState()
}

// handBackListener is the listener from which net/http gets the connections that loops are done with.
type handBackListener struct {
	conns  chan net.Conn
	closed chan struct{}
	close  func()
}

func newHandBackListener() *handBackListener {
	l := &handBackListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	l.close = sync.OnceFunc(func() { close(l.closed) })
	return l
}

// offer reports whether net/http has taken a connection.
func (l *handBackListener) offer(conn net.Conn) bool {
	select {
	case l.conns <- conn:
		return true
	case <-l.closed:
		return false
	}
}

func (l *handBackListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *handBackListener) Close() error {
	l.close()
	return nil
}

func (*handBackListener) Addr() net.Addr { return &net.UnixAddr{Name: "handed back", Net: "memory"} }
