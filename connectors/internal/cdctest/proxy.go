package cdctest

import (
	"io"
	"net"
	"sync"
	"testing"
)

// Proxy forwards TCP connections from a port of 127.0.0.1 to a server. It is safe for concurrent use.
type Proxy struct {
	Port int

	mu              sync.Mutex
	target          string
	clients         map[net.Conn]struct{}
	fault           fault
	bytesUntilFault int
}

// fault is what a proxy does to a connection.
type fault int

const (
	faultNone fault = iota
	faultCut
	faultStall
	faultFlip
)

// StartProxy starts a proxy that lives until the test ends. target is a host and a port.
func StartProxy(t testing.TB, target string) *Proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	p := &Proxy{Port: listener.Addr().(*net.TCPAddr).Port, target: target, clients: map[net.Conn]struct{}{}}
	t.Cleanup(func() {
		_ = listener.Close()
		p.Cut()
	})

	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(client)
		}
	}()
	return p
}

// Cut closes all connections.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for client := range p.clients {
		_ = client.Close()
	}
	clear(p.clients)
}

// CutAfter lets the server send n more bytes, and then closes the one connection that sends the next.
func (p *Proxy) CutAfter(n int) {
	p.setFault(faultCut, n)
}

// StallAfter is like CutAfter, but the connection stays open and loses all that the server sends.
func (p *Proxy) StallAfter(n int) {
	p.setFault(faultStall, n)
}

// FlipAfter is like CutAfter, but only inverts the next byte.
func (p *Proxy) FlipAfter(n int) {
	p.setFault(faultFlip, n)
}

func (p *Proxy) setFault(f fault, afterBytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault, p.bytesUntilFault = f, afterBytes
}

// HasPendingFault reports whether the server has yet to send the bytes before a fault.
func (p *Proxy) HasPendingFault() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fault != faultNone
}

// SwitchTo closes all connections, and forwards new ones to another server.
func (p *Proxy) SwitchTo(target string) {
	p.mu.Lock()
	p.target = target
	p.mu.Unlock()
	p.Cut()
}

func (p *Proxy) serve(client net.Conn) {
	defer client.Close()
	p.mu.Lock()
	p.clients[client] = struct{}{}
	target := p.target
	p.mu.Unlock()

	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()

	if p.forward(client, server) == faultStall {
		_, _ = io.Copy(io.Discard, server)
	}
}

// forward copies from server to client until one of them closes its connection, or a fault is due.
func (p *Proxy) forward(client, server net.Conn) fault {
	buffer := make([]byte, 32<<10)
	for {
		n, err := server.Read(buffer)
		if err != nil {
			return faultNone
		}
		admitted, due := p.admit(n)
		if due == faultFlip {
			buffer[admitted] ^= 0xff
			admitted, due = n, faultNone
		}
		if _, err := client.Write(buffer[:admitted]); err != nil || due != faultNone {
			return due
		}
	}
}

// admit returns how many of n bytes may be forwarded, and the fault that is due after them.
func (p *Proxy) admit(n int) (int, fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fault == faultNone || n <= p.bytesUntilFault {
		p.bytesUntilFault -= n
		return n, faultNone
	}

	due := p.fault
	p.fault = faultNone
	return p.bytesUntilFault, due
}
