package e2e

import (
	"bytes"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// valve is a TCP proxy that passes on only as many bytes from a server as a test has allowed. It counts those of all
// connections whose clients have sent a certain text, and lets the others pass.
type valve struct {
	port int
	text []byte

	mu      sync.Mutex
	changed sync.Cond
	allowed int
}

// unlimited is more than any test's server sends.
const unlimited = 1 << 40

// startValve starts a closed valve before a port of 127.0.0.1.
func startValve(t *testing.T, serverPort int, text string) *valve {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	v := &valve{port: listener.Addr().(*net.TCPAddr).Port, text: []byte(text)}
	v.changed.L = &v.mu
	t.Cleanup(func() {
		_ = listener.Close()
		v.allow(unlimited)
	})

	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go v.serve(client, serverPort)
		}
	}()
	return v
}

// allow replaces what is left of the allowance.
func (v *valve) allow(bytes int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.allowed = bytes
	v.changed.Broadcast()
}

func (v *valve) isClosed() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.allowed <= 0
}

// take waits until the valve is open, and counts some bytes.
func (v *valve) take(bytes int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for v.allowed <= 0 {
		v.changed.Wait()
	}
	v.allowed -= bytes
}

func (v *valve) serve(client net.Conn, serverPort int) {
	defer client.Close()
	server, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", serverPort))
	if err != nil {
		return
	}
	var isCounted atomic.Bool
	go func() {
		defer server.Close()
		forward(server, client, func(sent []byte) {
			if bytes.Contains(sent, v.text) {
				isCounted.Store(true)
			}
		})
	}()
	forward(client, server, func(sent []byte) {
		if isCounted.Load() {
			v.take(len(sent))
		}
	})
}

// forward copies until a connection ends, and calls before with all that it is about to write.
func forward(to, from net.Conn, before func([]byte)) {
	buffer := make([]byte, 16<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		before(buffer[:n])
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}
