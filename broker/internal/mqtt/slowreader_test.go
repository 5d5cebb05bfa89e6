package mqtt

import (
	"context"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/access/admission"
)

// stalledSocket is the server's end of a client that stops reading at the first large message. The test decides when the
// deadline of that write has passed, so it depends neither on the clock nor on the buffers of the kernel.
type stalledSocket struct {
	net.Conn
	deadline time.Time
	stalled  chan time.Duration // gets how long the write may take
	expired  <-chan struct{}
}

func (s *stalledSocket) SetWriteDeadline(deadline time.Time) error {
	s.deadline = deadline
	return nil
}

func (s *stalledSocket) Write(p []byte) (int, error) {
	if len(p) <= turnBytes {
		return s.Conn.Write(p)
	}
	s.stalled <- time.Until(s.deadline)
	<-s.expired
	return 0, os.ErrDeadlineExceeded
}

// connectStalling returns a client whose socket stalls until expired is closed.
func (h *harness) connectStalling(l hello, expired <-chan struct{}) (*client, *stalledSocket) {
	h.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(h.t, err)
	defer listener.Close()
	own, err := net.Dial("tcp", listener.Addr().String())
	must(h.t, err)
	accepted, err := listener.Accept()
	must(h.t, err)

	socket := &stalledSocket{Conn: accepted, stalled: make(chan time.Duration, 1), expired: expired}
	ticket, err := admission.NewGate(h.config.Admission, h.metrics.Refuse).Admit(h.draining, socket, admission.AddressOf(socket))
	must(h.t, err)
	must(h.t, h.startConnection(socket, ticket))
	c := newClient(h.t, own, v5)
	c.logIn(l, 0)
	return c, socket
}

// awaitStall returns how long the server waits for the write that stalls.
func (s *stalledSocket) awaitStall(t *testing.T) time.Duration {
	t.Helper()
	select {
	case allowed := <-s.stalled:
		return allowed
	case <-time.After(patience):
		t.Fatal("no large message is written")
		return 0
	}
}

func TestSlowReadersOfLargeMessagesDoNotHoldUpOthers(t *testing.T) {
	const size = 200 << 10
	h := newHarness(t, func(h *harness) { h.cfg.Memory, h.cfg.StallTimeout = largeShare*size*5/2, time.Hour }) // for two messages
	ctx, expire := context.WithCancel(t.Context())
	defer expire()
	first, firstSocket := h.connectStalling(hello{}, ctx.Done())
	second, secondSocket := h.connectStalling(persistent("second"), ctx.Done())
	first.subscribe(1, "first")
	second.subscribe(1, "second")
	waiting, other := h.connect(v5, hello{}).subscribe(1, "waiting"), h.connect(v5, hello{}).subscribe(1, "small")
	publisher, large := h.connect(v5, hello{}), strings.Repeat("x", size)

	publisher.publish("first", large, 1)
	if allowed := firstSocket.awaitStall(t); allowed <= scarcePatience {
		t.Errorf("with memory to spare a reader gets only %v", allowed)
	}
	publisher.publish("second", large, 1)
	if allowed := secondSocket.awaitStall(t); allowed > scarcePatience {
		t.Errorf("with scarce memory a reader gets %v", allowed)
	}

	// Only large messages wait for the memory.
	publisher.publish("waiting", large, 1)
	eventually(t, "a third message waits for memory", func() bool { return h.outgoing.wanted.Load() > h.outgoing.size })
	publisher.publish("small", "x", 1)
	other.expectMessages("small x 1")

	expire()
	waiting.expectMessages("waiting " + large + " 1")
	first.expectEnd(0)
	second.expectEnd(0)
	h.connect(v5, persistent("second")).expectMessages("second " + large + " 1d")
}
