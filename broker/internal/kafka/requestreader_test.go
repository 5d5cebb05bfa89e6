package kafka

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
)

// connectTo returns the client's end of a new connection to a server.
func connectTo(t *testing.T, s *Server) net.Conn {
	t.Helper()
	client, netConn := net.Pipe()
	if err := s.ServeInProcess(netConn, "test", &Listener{Limits: DefaultLimits()}); err != nil {
		t.Fatal(err)
	}
	return client
}

// sendSlowly sends a request of 100 KB, one byte a second. It returns after how long the server ended the connection.
func sendSlowly(client net.Conn) time.Duration {
	began := time.Now()
	for _, b := range append([]byte{0, 1, 0, 0}, make([]byte, 100<<10)...) {
		if _, err := client.Write([]byte{b}); err != nil {
			break
		}
		time.Sleep(time.Second)
	}
	return time.Since(began)
}

func TestSlowRequestsEndAtTheirTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Config{}, Backend{Access: access.NewStore(access.Config{})}, slog.New(slog.DiscardHandler), nil)
		limits := DefaultLimits()

		if d := sendSlowly(connectTo(t, s)); d > limits.HandshakeTimeout+2*time.Second {
			t.Errorf("a first request could take %v", d)
		}

		client := connectTo(t, s)
		request := kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)
		if _, err := client.Write(request); err != nil {
			t.Fatal(err)
		}
		if _, err := client.Read(make([]byte, 4<<10)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(limits.IdleTimeout - time.Second) // between requests the client may be silent
		if d := sendSlowly(client); d > limits.RequestTimeout+2*time.Second {
			t.Errorf("a later request could take %v", d)
		}

		if err := s.Drain(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

func TestBodiesOfAllSizesAreReadAndReserved(t *testing.T) {
	for _, size := range []int{8, minFirstBuffer, minFirstBuffer + 1, 1<<20 + 1, 5<<20 + 17} {
		want := bytes.Repeat([]byte("x"), size)
		body := bodyReader{
			from:        bufio.NewReader(bytes.NewReader(want)),
			size:        size,
			firstBuffer: minFirstBuffer,
			memory:      int64(3 * size),
		}

		var reserved int64
		got, err := body.read(func(n int64) error { reserved += n; return nil })
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("a body of %d bytes is not what was sent: %v", size, err)
		}
		if reserved != body.memory {
			t.Errorf("%d bytes were reserved for a request that needs %d", reserved, body.memory)
		}
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }

func TestAnnouncedSizeAloneTakesNoMemory(t *testing.T) {
	body := bodyReader{
		from:        bufio.NewReader(io.LimitReader(zeros{}, 10_000)),
		size:        1 << 30,
		firstBuffer: minFirstBuffer,
		memory:      1 << 40,
	}

	var reserved int64
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := body.read(func(n int64) error { reserved += n; return nil }); err == nil {
		t.Fatal("a body that was cut short was accepted")
	}
	runtime.ReadMemStats(&after)

	allocated := after.TotalAlloc - before.TotalAlloc
	if allocated > 4*minFirstBuffer || reserved > minFirstBuffer {
		t.Errorf("%d bytes were allocated and %d reserved for 10000 that arrived", allocated, reserved)
	}
}
