// Package delayproxy puts a distance between a client and a server on this machine, and counts their round trips.
package delayproxy

import (
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"
)

// Proxy passes TCP connections on. It delays each direction by half of a round trip, without limiting the bandwidth much.
type Proxy struct {
	listener   net.Listener
	delay      time.Duration
	roundTrips atomic.Int64
	observer   atomic.Pointer[func(request []byte)]
}

// Start starts a proxy for a port of 127.0.0.1.
func Start(port int, roundTrip time.Duration) (*Proxy, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}

	p := &Proxy{listener: listener, delay: roundTrip / 2}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go p.serve(client, fmt.Sprint("127.0.0.1:", port))
		}
	}()
	return p, nil
}

// Port returns the port on which the proxy listens.
func (p *Proxy) Port() int { return p.listener.Addr().(*net.TCPAddr).Port }

// RoundTrips returns how often a client has sent something after a response, over all connections.
func (p *Proxy) RoundTrips() int { return int(p.roundTrips.Load()) }

// Observe has a function called with the first bytes of each later round trip, possibly from several goroutines at once.
func (p *Proxy) Observe(observer func(request []byte)) { p.observer.Store(&observer) }

// Close stops listening. Open connections end with their clients.
func (p *Proxy) Close() { p.listener.Close() }

func (p *Proxy) serve(client net.Conn, address string) {
	server, err := net.Dial("tcp", address)
	if err != nil {
		client.Close()
		return
	}

	var awaitsResponse atomic.Bool
	go p.pass(server, client, func([]byte) { awaitsResponse.Store(false) })
	p.pass(client, server, func(data []byte) {
		if awaitsResponse.Swap(true) {
			return
		}
		p.roundTrips.Add(1)
		if observer := p.observer.Load(); observer != nil {
			(*observer)(data)
		}
	})
}

// pass copies one direction, and calls onRead for each piece.
func (p *Proxy) pass(from, to net.Conn, onRead func([]byte)) {
	type piece struct {
		data []byte
		due  time.Time
	}
	const maxPieces, pieceBytes = 1024, 256 << 10
	pieces := make(chan piece, maxPieces)

	go func() {
		defer close(pieces)
		buffer := make([]byte, pieceBytes)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			onRead(buffer[:n])
			pieces <- piece{slices.Clone(buffer[:n]), time.Now().Add(p.delay)}
		}
	}()

	defer to.Close()
	for next := range pieces {
		time.Sleep(time.Until(next.due))
		if _, err := to.Write(next.data); err != nil {
			from.Close()
		}
	}
}
