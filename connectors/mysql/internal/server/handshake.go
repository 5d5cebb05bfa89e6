package server

import (
	"context"
	"fmt"
	"math"
	"net"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/connectors/internal/dial"
)

// Until the handshake is over, it is not known whether a MySQL server is at the other end. go-mysql would wait for it
// without end, and keep in memory whatever comes. A real handshake takes a few kilobytes, certificates included.
const (
	handshakeMaxBytes = 1 << 20
	handshakeMaxTime  = 15 * time.Second
)

// limitedConn is a connection whose handshake is limited in bytes and time. Later the limit of bytes applies to
// results that are kept in memory. TLS runs on top of it.
type limitedConn struct {
	net.Conn
	timeLimit  time.Duration
	timer      *time.Timer // closes the connection; unlike a deadline, go-mysql cannot move it
	isOverdue  atomic.Bool
	isLoggedIn bool
	maxBytes   int64
	received   int64

	guarded     *client.Conn // logs in over this connection, and must not send a clear password; may be nil
	hasWithheld bool
}

func openSocket(ctx context.Context, cfg *Config) (*limitedConn, error) {
	ctx, cancel := context.WithTimeout(ctx, cfg.ConnectTimeout)
	defer cancel()
	conn, err := cfg.Dial(ctx, "tcp", cfg.Address())
	if err != nil {
		return nil, err
	}

	c := &limitedConn{
		Conn:      dial.GatherResults(conn), // the binlog counts as one large response
		timeLimit: min(cfg.ConnectTimeout, handshakeMaxTime),
		maxBytes:  handshakeMaxBytes,
	}
	c.timer = time.AfterFunc(c.timeLimit, func() {
		c.isOverdue.Store(true)
		conn.Close()
	})
	return c, nil
}

// asDialer hands the connection to go-mysql.
func (c *limitedConn) asDialer(context.Context, string, string) (net.Conn, error) {
	return c, nil
}

// liftLimits is called when the user is logged in.
func (c *limitedConn) liftLimits() {
	c.timer.Stop()
	c.limitTo(math.MaxInt64)
	c.isLoggedIn, c.guarded = true, nil
}

// limitTo makes reads fail after about so many more bytes.
func (c *limitedConn) limitTo(bytes int64) {
	c.maxBytes, c.received = bytes, 0
}

func (c *limitedConn) isOverLimit() bool {
	return c.received > c.maxBytes
}

// explain returns the limit that has made the handshake fail, or else its error.
func (c *limitedConn) explain(err error) error {
	const notMySQL = "the server did not respond as MySQL does"
	switch {
	case c.hasWithheld:
		return dbtls.ErrClearPassword
	case c.isOverdue.Load():
		return fmt.Errorf("%s: it sent %d bytes in %s, and the handshake is not over", notMySQL, c.received, c.timeLimit)
	case c.isOverLimit():
		return fmt.Errorf("%s: it sent more than %d bytes before the handshake was over", notMySQL, handshakeMaxBytes)
	}
	return err
}

func (c *limitedConn) Read(p []byte) (int, error) {
	if c.isOverLimit() {
		return 0, net.ErrClosed
	}

	n, err := c.Conn.Read(p)
	c.received += int64(n)
	return n, err
}

// Write ignores errors during the handshake. A server that refuses a certificate says so and closes the connection.
// The next read returns that reason, or fails too.
func (c *limitedConn) Write(p []byte) (int, error) {
	if c.guarded != nil && authPluginOf(c.guarded) == mysql.AUTH_CLEAR_PASSWORD {
		c.hasWithheld = true
		return 0, dbtls.ErrClearPassword
	}

	n, err := c.Conn.Write(p)
	if !c.isLoggedIn {
		return len(p), nil
	}
	return n, err
}

// authPluginOf returns the plugin with which go-mysql is about to answer. The library follows each server that asks for another
// plugin, and has no option against that. The request arrives within TLS, so only the library's own field tells of it.
func authPluginOf(conn *client.Conn) string {
	return reflect.ValueOf(conn).Elem().FieldByName("authPluginName").String()
}

func (c *limitedConn) Close() error {
	c.timer.Stop()
	return c.Conn.Close()
}
