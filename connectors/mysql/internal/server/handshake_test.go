package server

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// fakeServer answers each connection with serve, and gives the configuration that leads there.
func fakeServer(t *testing.T, serve func(net.Conn)) *Config {
	t.Helper()

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })

	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_ = conn.SetDeadline(time.Now().Add(time.Minute)) // so that a client without limits fails the test, too
			go func() {
				defer func() { _ = conn.Close() }()
				serve(conn)
			}()
		}
	}()

	port := listener.Addr().(*net.TCPAddr).Port
	return &Config{Host: "127.0.0.1", Port: int32(port), User: "u", SSLMode: "required", ConnectTimeout: time.Minute}
}

// wantNotMySQL checks that connecting fails with an error that names the place, the reason and the keys to look at.
func wantNotMySQL(t *testing.T, cfg *Config, reason string) {
	t.Helper()

	srv, err := Connect(t.Context(), cfg)
	if err == nil {
		srv.Close()
		t.Fatal("connected to a server that does not speak MySQL's protocol")
	}

	if !IsTransient(err) {
		t.Error("a server that is silent may be starting, so the task must try again")
	}
	for _, part := range []string{cfg.Address(), "did not respond as MySQL does", reason, "database.hostname", "database.port"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("the error lacks %q: %v", part, err)
		}
	}
}

func TestHandshakeFlood(t *testing.T) {
	const packet, packets = 1<<24 - 1, 8
	sent := make(chan int, 1)

	cfg := fakeServer(t, func(conn net.Conn) {
		body := make([]byte, packet)
		body[0] = 10 // the protocol's version
		total := 0
		defer func() { sent <- total }()

		// Packets of the greatest length are joined with the next one.
		for sequence := range packets {
			for _, part := range [][]byte{{0xff, 0xff, 0xff, byte(sequence)}, body} {
				n, err := conn.Write(part)
				total += n
				if err != nil {
					return
				}
			}
		}
	})
	wantNotMySQL(t, cfg, "more than 1048576 bytes")

	// What the system's own buffers take is more than what we read, but far from everything.
	if total := <-sent; total >= packet*packets {
		t.Errorf("all %d bytes were taken", total)
	}
}

func TestHandshakeSilence(t *testing.T) {
	cfg := fakeServer(t, func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) })
	cfg.ConnectTimeout = 300 * time.Millisecond

	wantNotMySQL(t, cfg, "it sent 0 bytes in 300ms")
}

func TestHandshakeLimitsAreLifted(t *testing.T) {
	const size = 2 * handshakeMaxBytes
	cfg := fakeServer(t, func(conn net.Conn) { _, _ = conn.Write(make([]byte, size)) })
	conn, err := openSocket(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	conn.liftLimits()

	if conn.timer.Stop() {
		t.Error("the handshake's time still runs")
	}
	if n, err := io.ReadFull(conn, make([]byte, size)); err != nil {
		t.Errorf("reading after the handshake: %d bytes, then %v", n, err)
	}
}
