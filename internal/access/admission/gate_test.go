package admission

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

type fakeConn struct{ isClosed bool }

func (c *fakeConn) Close() error {
	c.isClosed = true
	return nil
}

// testGate is a gate that counts its refusals.
type testGate struct {
	*Gate
	t        *testing.T
	refusals map[string]int
}

func newTestGate(t *testing.T, change func(*Limits)) *testGate {
	g := &testGate{t: t, refusals: map[string]int{}}
	limits := DefaultLimits()
	change(&limits)
	g.Gate = NewGate(limits, func(reason string) { g.refusals[reason]++ })
	return g
}

// open tries to open n connections from an address, and returns those that were admitted.
func (g *testGate) open(address string, n int) (tickets []*Ticket) {
	for range n {
		if ticket, err := g.Admit(g.t.Context(), &fakeConn{}, netip.MustParseAddr(address)); err == nil {
			tickets = append(tickets, ticket)
		}
	}
	return tickets
}

func (g *testGate) expect(address string, tried, admitted int) []*Ticket {
	g.t.Helper()
	tickets := g.open(address, tried)
	if len(tickets) != admitted {
		g.t.Fatalf("%d of %d connections from %s were admitted, want %d; refusals: %v", len(tickets), tried, address, admitted, g.refusals)
	}
	return tickets
}

func TestOneClientCanNotTakeAllConnections(t *testing.T) {
	g := newTestGate(t, func(l *Limits) { l.Connections, l.PerAddress = 100, 40 })

	first := g.expect("2001:db8::1", 50, 40)
	g.expect("2001:db8::2", 1, 0) // the same /64
	g.expect("10.0.0.1", 40, 40)
	g.expect("10.0.0.2", 40, 10)
	g.expect("127.0.0.1", 20, 10) // these were kept for it

	for _, ticket := range first {
		ticket.Close()
		ticket.Close()
	}
	g.expect("127.0.0.1", 50, 40)
	if g.refusals[TooManyFromAddress] != 11 || g.refusals[TooManyConnections] != 50 {
		t.Errorf("the refusals are %v", g.refusals)
	}
}

func TestConnectionsThatComeTooFastAreClosedOrWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGate(t, func(l *Limits) {
			l.Rate = 200
			l.RateOf = func(a netip.Addr) float64 { return map[string]float64{"10.0.0.3": 3}[a.String()] }
		})

		g.expect("10.0.0.1", 300, 200)
		began := time.Now()
		g.expect("10.0.0.2", 200, 200)
		if waited := time.Since(began); waited.Round(10*time.Millisecond) != time.Second {
			t.Errorf("200 connections beyond the rate of the listener waited for %v", waited)
		}

		g.expect("10.0.0.3", 10, 3)
		g.expect("127.0.0.1", 500, 500)
	})
}

func TestPendingLoginsPushOutThoseOfTheirOwnAddress(t *testing.T) {
	g := newTestGate(t, func(l *Limits) { l.Pending = 10 })
	slow, done := g.expect("10.0.0.1", 1, 1)[0], g.expect("10.0.0.2", 1, 1)[0]
	slow.BeginLogin(nil)
	done.BeginLogin(nil)
	done.EndLogin()

	flood := g.expect("10.0.0.2", 30, 30)
	evictions := 0
	for _, ticket := range flood {
		ticket.BeginLogin(func() { evictions++ })
	}

	if evictions != 21 {
		t.Errorf("%d logins were told of their end", evictions)
	}
	isClosed := func(t *Ticket) bool { return t.conn.(*fakeConn).isClosed }
	if isClosed(slow) || isClosed(done) || !isClosed(flood[20]) || isClosed(flood[21]) || g.refusals[TooManyPending] != 21 {
		t.Errorf("the wrong ones were closed; refusals: %v", g.refusals)
	}
}

func TestAddressesWithoutConnectionsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGate(t, func(*Limits) {})

		for i := range 20_000 {
			g.expect(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}).String(), 1, 1)[0].Close()
			time.Sleep(time.Millisecond)
		}

		if len(g.networks) > 500 {
			t.Errorf("%d addresses are remembered", len(g.networks))
		}
	})
}
