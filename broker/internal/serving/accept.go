package serving

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/wait"
)

// Server serves a protocol on one listener.
type Server interface {
	// Serve accepts the connections of a listener. It returns nil after Drain, and an error if the listener fails.
	Serve(listener net.Listener) error

	// Drain completes the requests in flight, and closes all connections. When ctx ends, it gives up and returns an error.
	Drain(ctx context.Context) error
}

// ErrDraining means that a server takes no more connections.
var ErrDraining = errors.New("the server is shutting down")

// Acceptor accepts those connections of a listener that its gate admits.
type Acceptor struct {
	Listener net.Listener
	Gate     *admission.Gate
	Log      *slog.Logger
	LogLimit *lograte.Limiter // for refused connections

	failureLog lograte.Limiter // separate, so that refusals do not hide that the listener accepts nothing
}

// Serve passes each connection to start, which must not block. If start returns an error, Serve closes the socket and its ticket.
// When draining ends, Serve closes the listener and returns nil. It returns an error if the listener was closed before that.
func (a *Acceptor) Serve(draining context.Context, start func(net.Conn, *admission.Ticket) error) error {
	defer a.Listener.Close()
	defer context.AfterFunc(draining, func() { a.Listener.Close() })()

	for {
		socket, ticket, err := a.Next(draining)
		if errors.Is(err, ErrDraining) {
			return nil
		} else if err != nil {
			return err
		}

		if start(socket, ticket) != nil {
			ticket.Close()
			socket.Close()
		}
	}
}

// Next waits for a connection that is within the limits, or until the listener is closed. It returns [ErrDraining] if
// draining has ended by then. It is for libraries that have a loop of their own.
func (a *Acceptor) Next(draining context.Context) (net.Conn, *admission.Ticket, error) {
	backoff := wait.Backoff{First: 5 * time.Millisecond, Max: 100 * time.Millisecond}
	for {
		socket, err := a.Listener.Accept()
		switch {
		case draining.Err() != nil:
			if err == nil {
				socket.Close()
			}
			return nil, nil, ErrDraining
		case errors.Is(err, net.ErrClosed):
			return nil, nil, err
		case err != nil: // probably there are no file descriptors left: wait until other connections have ended
			pause := backoff.Next()
			a.failureLog.Log(a.Log, slog.LevelWarn, "accepting a connection failed; trying again", "in", pause, "error", err)
			wait.Sleep(draining, pause)
			continue
		}

		ticket, err := a.Gate.Admit(draining, socket, admission.AddressOf(socket))
		if err == nil {
			return socket, ticket, nil
		}
		socket.Close()
		a.LogLimit.Log(a.Log, slog.LevelWarn, "refusing a connection", "peer", socket.RemoteAddr().String(), "error", err)
	}
}
