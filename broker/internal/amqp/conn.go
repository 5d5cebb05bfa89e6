package amqp

import (
	"bufio"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
)

// errClosed means that the client has sent connection.close.
var errClosed = errors.New("the client has closed the connection")

// conn is the connection of a client.
type conn struct {
	server *Server
	socket net.Conn
	origin access.Origin
	ctx    context.Context
	end    context.CancelCauseFunc
	out    *outbox

	// The handshake sets these, and then isOpen.
	certificates []*x509.Certificate
	hasTLS       bool
	user         *access.Session
	loginName    string // differs from the user's name on an open server
	name         string // the client id for quotas, groups and the list of producers
	vhost        string
	wantsCancels bool
	frameMax     int
	heartbeat    time.Duration
	isOpen       atomic.Bool

	quotas      atomic.Pointer[versionedQuotas]
	pausedUntil atomic.Int64 // in Unix ms; consumer_byte_rate allows no deliveries before
	unsettled   atomic.Int64 // deliveries of all channels

	// These belong to the goroutine that reads.
	in            *bufio.Reader
	method        wire.Method // the one that is being handled
	channels      map[uint16]*channel
	arriving      map[*channel]*publication // messages whose content is incomplete
	arrivingBytes int64                     // their share of connectionAllowance
	appender      appender
	acknowledged  map[*queue][]int64 // offsets that are not yet passed to the share groups
	ownsQueues    bool
}

func (s *Server) serveConnection(socket net.Conn, ticket *admission.Ticket) {
	defer ticket.Close()
	defer socket.Close()

	c := &conn{
		server:       s,
		socket:       socket,
		origin:       s.Access.OriginOf(socket, "amqp", ListenerName),
		frameMax:     maxLoginFrameBytes,
		channels:     map[uint16]*channel{},
		arriving:     map[*channel]*publication{},
		acknowledged: map[*queue][]int64{},
	}

	s.conns.Add(c)
	defer s.conns.Remove(c)

	ticket.BeginLogin(nil)
	deadline := time.Now().Add(s.config.LoginTimeout)
	_ = socket.SetDeadline(deadline) // reading fails too if the socket is closed
	c.ctx, c.end = context.WithCancelCause(s.draining)
	defer c.end(nil)
	stopInterrupting := context.AfterFunc(c.ctx, func() { _ = socket.SetReadDeadline(time.Now()) })

	stream, err := c.openStream()
	if err != nil {
		c.noteRefusal(err)
		return
	}

	c.in, c.out = bufio.NewReaderSize(stream, 32<<10), newOutbox(c, stream)
	if err = c.handshake(deadline); err == nil {
		ticket.EndLogin()
		c.appender.start(c)
		err = c.readFrames()
		c.appender.stop()
	}

	stopInterrupting()
	c.end(err)
	c.releaseAll()
	c.close(context.Cause(c.ctx))
}

func (c *conn) readFrames() error {
	for {
		if err := c.out.awaitRoomForReplies(); err != nil {
			return err
		}
		if !wire.HasFrame(c.in) {
			if err := c.flushAcknowledgements(); err != nil {
				return err
			}
			if err := c.awaitInput(); err != nil {
				return err
			}
		}

		f, err := wire.ReadFrame(c.in, c.frameMax)
		if err == nil {
			err = c.handleFrame(f)
		}
		if err != nil {
			return err
		}
	}
}

// awaitInput waits until a frame begins, and sets the deadline for its end.
func (c *conn) awaitInput() error {
	var deadline time.Time
	if c.heartbeat > 0 {
		deadline = time.Now().Add(2*c.heartbeat + time.Second)
	}
	for _, p := range c.arriving {
		if due := p.deadline(); deadline.IsZero() || due.Before(deadline) {
			deadline = due
		}
	}
	if !deadline.IsZero() && time.Now().After(deadline) { // Peek would not notice it while other frames trickle in
		return os.ErrDeadlineExceeded
	}

	if err := c.setReadDeadline(deadline); err != nil {
		return err
	}
	if _, err := c.in.Peek(1); err != nil {
		return err
	}
	return c.setReadDeadline(time.Now().Add(readTimeout))
}

// setReadDeadline returns an error if the connection has ended, since the new deadline may undo the interruption.
func (c *conn) setReadDeadline(deadline time.Time) error {
	return cmp.Or(c.socket.SetReadDeadline(deadline), c.ctx.Err())
}

// handleFrame passes a frame to its channel. A soft error closes only that channel. Any returned error ends the connection.
func (c *conn) handleFrame(f wire.Frame) error {
	in, ch := wire.NewDecoder(f.Payload), c.channels[f.Channel]
	c.method = wire.BasicPublish // content frames belong to it
	if f.Type == wire.FrameMethod {
		c.method = wire.Method(in.Long())
		c.pay(access.RequestPercentage, 100*serving.RequestCost.Seconds())
	}

	switch {
	case f.Type == wire.FrameHeartbeat:
		return nil
	case f.Channel == 0 && c.method == wire.ConnectionClose:
		return errClosed
	case f.Channel == 0:
		return wire.CommandInvalid.Errorf("method %s is not served on channel 0", c.method)
	case c.method == wire.ChannelOpen:
		return c.openChannel(f.Channel)
	case c.method == wire.ChannelClose.OK() && (ch == nil || ch.isClosing):
		delete(c.channels, f.Channel)
		return nil
	case ch == nil:
		return wire.ChannelError.Errorf("expected 'channel.open' on channel %d", f.Channel)
	case c.method == wire.ChannelClose:
		ch.close(wire.Begin(c.method.OK()))
		delete(c.channels, f.Channel)
		return nil
	case ch.isClosing:
		return nil
	}

	err := ch.handleFrame(f, in)
	if err == nil {
		return nil
	}

	refusal := refusalOf(err)
	if !refusal.Code.IsSoft() {
		return refusal
	}

	c.noteRefusal(refusal)
	ch.close(refusal.Close(wire.ChannelClose, c.method))
	return nil
}

// refusalOf converts an error of the broker to the AMQP error that the client receives.
func refusalOf(err error) *wire.Error {
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		return refusal
	}

	code := wire.InternalError
	switch {
	case errors.Is(err, store.ErrNoQueue):
		code = wire.NotFound
	case errors.As(err, new(*store.StorageError)):
		code = wire.ResourceError
	case errors.As(err, new(*kerr.Error)), errors.Is(err, access.ErrTooMuchToAudit):
		code = wire.PreconditionFailed
	}
	return &wire.Error{Code: code, Text: err.Error()}
}

// noteRefusal counts and logs why a channel or the connection ends, unless that is an ordinary end.
func (c *conn) noteRefusal(err error) {
	s := c.server
	switch refusal, isRefusal := errors.AsType[*wire.Error](err); {
	case s.draining.Err() != nil:
		return
	case isRefusal:
		s.metrics.Refuse(strings.ToLower(refusal.Code.String()))
	case errors.Is(err, os.ErrDeadlineExceeded):
		s.metrics.Refuse(serving.RefusedSlowClient)
	case errors.Is(err, errClosed), errors.Is(err, io.EOF), errors.As(err, new(*net.OpError)):
		return
	}
	s.refusalLog.Log(s.log, slog.LevelWarn, "closing a channel or a connection",
		"peer", c.socket.RemoteAddr().String(), "error", err)
}

// releaseAll requeues the messages that the client holds, and deletes its exclusive queues.
func (c *conn) releaseAll() {
	s := c.server
	s.logFailure("storing acknowledgements", c.flushAcknowledgements())
	for _, ch := range c.channels {
		ch.release()
	}

	if !c.ownsQueues {
		return
	}
	for _, q := range s.topology.allQueues() {
		if q.owner == c {
			s.topology.deleteIfAbandoned(q)
		}
	}
}

// close sends the last frames, and waits up to closeTimeout for the client to read them.
func (c *conn) close(cause error) {
	c.noteRefusal(cause)
	defer time.AfterFunc(closeTimeout, func() { c.socket.Close() }).Stop()

	refusal, isRefusal := errors.AsType[*wire.Error](cause)
	if isRefusal {
		c.out.send(0, refusal.Close(wire.ConnectionClose, c.method))
	} else if errors.Is(cause, errClosed) {
		c.out.send(0, wire.Begin(wire.ConnectionClose.OK()))
	}
	c.out.close()

	// Closing a socket with unread input resets it, and the client might not learn the reason.
	_ = c.socket.SetReadDeadline(time.Time{})
	for isRefusal {
		f, err := wire.ReadFrame(c.in, c.frameMax)
		if err != nil {
			_, _ = io.Copy(io.Discard, c.in)
		}
		if err != nil || f.Channel == 0 && f.Type == wire.FrameMethod {
			return
		}
	}
}
