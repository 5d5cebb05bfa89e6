package admission

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Limits are the limits of a listener.
type Limits struct {
	Connections int // open at the same time
	Rate        int // new connections in a second; further ones wait
	Pending     int // connections that have not logged in yet

	// These apply to each address, and for IPv6 to each /64. Connections beyond them are closed at once.
	PerAddress     int
	RatePerAddress int // a second; four times as many may come at once

	// LimitsLocalhost applies the limits for an address, and Rate, to 127.0.0.1 and ::1 too. All local programs share
	// these, and so do all clients of a local proxy.
	LimitsLocalhost bool

	// RateOf may return a rate for an address that replaces RatePerAddress, or 0. It may be nil.
	RateOf func(netip.Addr) float64
}

// DefaultLimits returns the limits of a listener that sets none.
func DefaultLimits() Limits {
	return Limits{Connections: 10_000, Rate: 1000, Pending: 256, PerAddress: 1000, RatePerAddress: 50}
}

// The reasons for which connections are refused or closed, as metrics name them.
const (
	TooManyConnections = "connections"
	TooManyFromAddress = "connections_per_address"
	TooFastFromAddress = "connection_rate_per_address"
	TooFast            = "connection_rate"
	TooManyPending     = "pending_logins"
)

// Gate admits the connections of one listener. It is safe for concurrent use.
type Gate struct {
	limits    Limits
	onRefusal func(reason string)
	rate      *rate.Limiter

	mu       sync.Mutex
	open     int
	networks map[netip.Prefix]*network
	sweepAt  int       // the size of networks at which those without connections are removed
	pending  []*Ticket // the oldest first
}

// network is what is known about the connections from one address.
type network struct {
	open, pending int
	rate          *rate.Limiter
}

// Ticket is the gate's record of an admitted connection. The connection counts for the limits until Close.
type Ticket struct {
	gate     *Gate
	network  *network
	conn     io.Closer
	isClosed bool

	onEviction func() // may be nil
}

// NewGate returns a gate. It calls onRefusal each time that a limit is reached.
func NewGate(limits Limits, onRefusal func(reason string)) *Gate {
	return &Gate{
		limits:    limits,
		onRefusal: onRefusal,
		rate:      rate.NewLimiter(rate.Limit(limits.Rate), limits.Rate),
		networks:  map[netip.Prefix]*network{},
	}
}

// AddressOf returns the address at the other end of a connection. It is not valid for a connection without TCP.
func AddressOf(conn net.Conn) netip.Addr {
	if address, isTCP := conn.RemoteAddr().(*net.TCPAddr); isTCP {
		return address.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// NetworkOf returns the range of addresses that count as one client. Whoever has an IPv6 address has its whole /64.
func NetworkOf(address netip.Addr) netip.Prefix {
	prefix, _ := address.Prefix(min(address.BitLen(), 64)) // the length is valid
	return prefix
}

// Admit returns a ticket for a new connection, or an error if the caller has to close it. It waits while connections come
// too fast.
func (g *Gate) Admit(ctx context.Context, conn io.Closer, from netip.Addr) (*Ticket, error) {
	isExempt := !g.limits.LimitsLocalhost && (from == netip.IPv6Loopback() || from == netip.AddrFrom4([4]byte{127, 0, 0, 1}))
	ticket, reason := g.take(conn, from, isExempt)
	if ticket == nil {
		g.onRefusal(reason)
		return nil, fmt.Errorf("the limit %s is reached", reason)
	}

	if !isExempt && !g.rate.Allow() {
		g.onRefusal(TooFast)
		if err := g.rate.Wait(ctx); err != nil {
			ticket.Close()
			return nil, err
		}
	}
	return ticket, nil
}

func (g *Gate) take(conn io.Closer, from netip.Addr, isExempt bool) (_ *Ticket, refusal string) {
	perSecond, burst := float64(g.limits.RatePerAddress), 4*g.limits.RatePerAddress
	hasOwnRate := false
	if g.limits.RateOf != nil {
		if own := g.limits.RateOf(from); own > 0 {
			perSecond, burst, hasOwnRate = own, int(min(own, 1<<30)), true
		}
	}

	// Some connections are kept for this machine, so that an administrator can still get in.
	available := g.limits.Connections
	if !from.IsLoopback() {
		available -= min(10, available/10)
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	n := g.networkLocked(from, rate.Limit(perSecond), burst)
	switch {
	case !isExempt && n.open >= g.limits.PerAddress:
		return nil, TooManyFromAddress
	case (!isExempt || hasOwnRate) && !n.rate.Allow():
		return nil, TooFastFromAddress
	case g.open >= available:
		return nil, TooManyConnections
	}

	g.open++
	n.open++
	return &Ticket{gate: g, network: n, conn: conn}, ""
}

func (g *Gate) networkLocked(from netip.Addr, perSecond rate.Limit, burst int) *network {
	if len(g.networks) >= g.sweepAt {
		now := time.Now()
		for prefix, n := range g.networks {
			if n.open == 0 && n.rate.TokensAt(now) >= float64(n.rate.Burst()) {
				delete(g.networks, prefix)
			}
		}
		g.sweepAt = 2*len(g.networks) + 100
	}

	n := g.networks[NetworkOf(from)]
	if n == nil {
		n = &network{rate: rate.NewLimiter(perSecond, burst)}
		g.networks[NetworkOf(from)] = n
	}
	if n.rate.Limit() != perSecond {
		n.rate = rate.NewLimiter(perSecond, burst)
	}
	return n
}

// BeginLogin counts the connection as one that has not logged in yet. If there are too many of those, it closes the
// oldest one of the address that has the most, and calls the onEviction that was given for that one, unless it is nil.
func (t *Ticket) BeginLogin(onEviction func()) {
	g := t.gate
	g.mu.Lock()
	t.onEviction = onEviction
	g.pending = append(g.pending, t)
	t.network.pending++

	var victim *Ticket
	if len(g.pending) > g.limits.Pending {
		victim = slices.MaxFunc(g.pending, func(a, b *Ticket) int { return a.network.pending - b.network.pending })
		victim.endLoginLocked()
	}
	g.mu.Unlock()

	if victim == nil {
		return
	}
	g.onRefusal(TooManyPending)
	victim.conn.Close()
	if victim.onEviction != nil {
		victim.onEviction()
	}
}

// EndLogin stops counting the connection as one that has not logged in yet.
func (t *Ticket) EndLogin() {
	t.gate.mu.Lock()
	defer t.gate.mu.Unlock()
	t.endLoginLocked()
}

func (t *Ticket) endLoginLocked() {
	if i := slices.Index(t.gate.pending, t); i >= 0 {
		t.gate.pending = slices.Delete(t.gate.pending, i, i+1)
		t.network.pending--
	}
}

// Close stops counting the connection for the limits. Further calls do nothing.
func (t *Ticket) Close() {
	t.gate.mu.Lock()
	defer t.gate.mu.Unlock()
	if t.isClosed {
		return
	}

	t.isClosed = true
	t.endLoginLocked()
	t.gate.open--
	t.network.open--
}
