package serving

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/internal/access/admission"
)

// scriptedListener returns the sockets and the errors that a test sends it.
type scriptedListener struct {
	net.Listener
	results chan any
	closing sync.Once
}

func (l *scriptedListener) Accept() (net.Conn, error) {
	switch result := (<-l.results).(type) {
	case net.Conn:
		return result, nil
	case error:
		return nil, result
	}
	return nil, net.ErrClosed
}

func (l *scriptedListener) Close() error {
	l.closing.Do(func() { close(l.results) })
	return nil
}

// connect reports whether a new connection stays open.
func (l *scriptedListener) connect() bool {
	client, server := net.Pipe()
	l.results <- server
	synctest.Wait()
	return client.SetDeadline(time.Time{}) == nil
}

// acceptorForOne returns an acceptor that admits one connection at a time.
func acceptorForOne() (*Acceptor, *scriptedListener) {
	limits, listener := admission.DefaultLimits(), &scriptedListener{results: make(chan any)}
	limits.Connections = 1
	gate := admission.NewGate(limits, func(string) {})
	return &Acceptor{Listener: listener, Gate: gate, Log: slog.New(slog.DiscardHandler), LogLimit: &lograte.Limiter{}}, listener
}

func TestAnAcceptorOutlastsFailuresAndKeepsItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		acceptor, listener := acceptorForOne()
		draining, drain := context.WithCancel(t.Context())
		served, startErr := make(chan error), ErrDraining
		go func() {
			served <- acceptor.Serve(draining, func(net.Conn, *admission.Ticket) error { return startErr })
		}()

		listener.results <- errors.New("too many open files")
		if listener.connect() {
			t.Error("a connection that could not be started stays open")
		}
		startErr = nil
		if first, second := listener.connect(), listener.connect(); !first || second {
			t.Errorf("with a limit of one, the first connection is open: %v, the second: %v", first, second)
		}

		drain()
		if err := <-served; err != nil {
			t.Errorf("draining gives %v", err)
		}
	})
}

func TestAListenerThatIsClosedBeforeDrainingIsAnError(t *testing.T) {
	acceptor, listener := acceptorForOne()
	listener.Close()

	if err := acceptor.Serve(t.Context(), nil); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v", err)
	}
}

func TestAConnectionCountsOnceAndOnlyWhileItIsOpen(t *testing.T) {
	var open Connections[int]
	for c := range 4 {
		open.Add(c)
	}
	logIn := func(c int) bool { return open.CountFor("ada", c, 2) }

	got := []bool{logIn(0), logIn(0), logIn(1), logIn(2)}
	open.Remove(0)
	open.Remove(0)
	got = append(got, logIn(0), logIn(2), logIn(3))

	if want := []bool{true, true, true, false, true, true, false}; !slices.Equal(got, want) || open.Len() != 3 {
		t.Errorf("got %v with %d connections, want %v with 3", got, open.Len(), want)
	}
}
