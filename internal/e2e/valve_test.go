package e2e

import (
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
)

// valve is a TCP proxy that passes on only as many bytes from a server as a test has allowed, over all connections together.
type valve struct {
	port int

	mu      sync.Mutex
	changed sync.Cond
	allowed int
}

// unlimited is more than any test's server sends.
const unlimited = 1 << 40

// startValve starts a closed valve before a port of 127.0.0.1.
func startValve(t *testing.T, serverPort int) *valve {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	v := &valve{port: listener.Addr().(*net.TCPAddr).Port}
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
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()

	buffer := make([]byte, 16<<10)
	for {
		n, err := server.Read(buffer)
		if err != nil {
			return
		}
		v.take(n)
		if _, err := client.Write(buffer[:n]); err != nil {
			return
		}
	}
}
