package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The codes of the conditions that tasks report.
const (
	CodeUnreachable = "queue-unreachable" // there is no working connection
	CodeBlocked     = "queue-blocked"     // see [Window.Block]
)

const (
	defaultInFlight = 1000
	defaultTimeout  = 30 * time.Second
	checkTimeout    = 8 * time.Second
	closeTimeout    = 3 * time.Second
)

// Options are what sources and sinks have in common.
type Options struct {
	// Broker names the other system in errors, such as "RabbitMQ at host:5672". It must not contain a password.
	Broker string

	// MaxInFlight is how many messages may be unsettled or unconfirmed. 0: 1,000.
	MaxInFlight int

	// Timeout is how long the broker may take to accept a connection, to take acknowledgements, and to confirm the next
	// message. 0: 30 s.
	Timeout time.Duration
}

func (o Options) withDefaults() Options {
	o.MaxInFlight, o.Timeout = cmp.Or(o.MaxInFlight, defaultInFlight), cmp.Or(o.Timeout, defaultTimeout)
	return o
}

// Connection is one connection of a task to its broker. Its methods are safe for concurrent use.
type Connection struct {
	ctx     context.Context
	end     context.CancelCauseFunc
	resumed atomic.Pointer[chan struct{}] // set while the sockets must not be read (I2)
}

func newConnection() *Connection {
	c := &Connection{}
	c.ctx, c.end = context.WithCancelCause(context.Background())
	return c
}

// Context returns a context that ends with the connection.
func (c *Connection) Context() context.Context { return c.ctx }

// Fail ends the connection. The first cause counts.
func (c *Connection) Fail(cause error) { c.end(cause) }

// Dial opens a socket that is closed when the connection ends. That interrupts a client which waits for a broker that hangs.
// A source does not read the socket while it has no room for messages, so a client with an unbounded buffer stays small.
func (c *Connection) Dial(network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(c.ctx, network, address)
	if err != nil {
		return nil, err
	}

	context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	return &socket{Conn: conn, connection: c}, nil
}

type socket struct {
	net.Conn
	connection *Connection
}

func (s *socket) Read(p []byte) (int, error) {
	if resumed := s.connection.resumed.Load(); resumed != nil {
		select {
		case <-*resumed:
		case <-s.connection.ctx.Done():
		}
	}
	return s.Conn.Read(p)
}

func (c *Connection) pauseReading() {
	resumed := make(chan struct{})
	c.resumed.CompareAndSwap(nil, &resumed)
}

func (c *Connection) resumeReading() {
	if resumed := c.resumed.Swap(nil); resumed != nil {
		close(*resumed)
	}
}

// call runs a function that talks to the broker. It ends the connection if that fails or takes too long, or if ctx ends.
// It returns why the connection has ended, or nil.
func (c *Connection) call(ctx context.Context, timeout time.Duration, f func() error) error {
	defer time.AfterFunc(timeout, func() { c.Fail(silenceError(timeout)) }).Stop()
	defer context.AfterFunc(ctx, func() { c.Fail(ctx.Err()) })()

	if err := f(); err != nil {
		c.Fail(err)
	}
	return context.Cause(c.ctx)
}

// close lets a client take leave of the broker, and then ends the connection.
func (c *Connection) close(closeClient func()) {
	_ = c.call(context.Background(), closeTimeout, func() error {
		closeClient()
		return net.ErrClosed
	})
}

func silenceError(timeout time.Duration) error { return fmt.Errorf("no response within %v", timeout) }

// Missing returns an error for something that a setting names and the broker lacks, such as a queue or a privilege. [Check]
// reports it at the setting, while a task waits for it.
func Missing(setting string, err error) error {
	return &connectapi.Error{Kind: connectapi.Transient, Key: setting, Err: err}
}

// Check is for a connector's Validate. It calls a function that connects and disconnects, and limits its time. An error that
// names no setting is reported at addressSetting.
func Check(ctx context.Context, addressSetting string, check func(*Connection) error) error {
	c := newConnection()
	defer c.Fail(net.ErrClosed)

	var checkErr error
	cause := c.call(ctx, checkTimeout, func() error {
		checkErr = check(c)
		return checkErr
	})
	if checkErr == nil {
		return nil
	}

	if e, isMarked := errors.AsType[*connectapi.Error](checkErr); isMarked && e.Key != "" {
		return connectapi.ConfigError(e.Key, e.Err)
	}
	return connectapi.ConfigError(addressSetting,
		connectapi.NotConnectedError(fmt.Errorf("the broker is unreachable: %w", cause)))
}

// outage shows in a task's status that it has no working connection.
type outage struct {
	status *connectapi.Status
	broker string
	since  time.Time // zero while there is no outage
}

// report returns the error for Read or Write after a connection has ended.
func (o *outage) report(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if connectapi.KindOf(cause) == connectapi.Config {
		return cause
	}

	if o.since.IsZero() {
		o.since = time.Now()
	}
	err := fmt.Errorf("%s is unavailable since %s: %w", o.broker, o.since.UTC().Format(time.RFC3339), cause)
	o.status.Set(connectapi.Condition{
		Code:     CodeUnreachable,
		Severity: connectapi.SeverityError,
		Message:  err.Error() + ". The task keeps trying",
	})
	return connectapi.Retry(err, 0)
}

func (o *outage) end() {
	if !o.since.IsZero() {
		o.since = time.Time{}
		o.status.Clear(CodeUnreachable, connectapi.Subject{})
	}
}
