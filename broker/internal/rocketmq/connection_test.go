package rocketmq

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access/admission"
)

const refusals = "penstock_rocketmq_refusals_total"

// dialRaw returns a connection on which some bytes were sent.
func (h *harness) dialRaw(first []byte) net.Conn {
	h.t.Helper()
	conn, err := net.Dial("tcp", h.address)
	must(h.t, err)
	h.t.Cleanup(func() { conn.Close() })

	_, err = conn.Write(first)
	must(h.t, err)
	return conn
}

// announce opens a connection with requests that say how large they are, and never send more.
func (h *harness) announce(requests int, size uint32) net.Conn {
	var frames, fields bytes.Buffer
	encoder := hpack.NewEncoder(&fields)
	framer := http2.NewFramer(&frames, nil)
	must(h.t, framer.WriteSettings())

	for i := range uint32(requests) {
		fields.Reset()
		for _, field := range [][2]string{
			{":method", "POST"},
			{":scheme", "http"},
			{":path", "/apache.rocketmq.v2.MessagingService/SendMessage"},
			{":authority", "localhost"},
			{"content-type", "application/grpc"},
			{clientIDKey, "silent"},
		} {
			must(h.t, encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}))
		}
		stream := 2*i + 1
		must(h.t, framer.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: fields.Bytes(), EndHeaders: true}))
		must(h.t, framer.WriteData(stream, false, binary.BigEndian.AppendUint32([]byte{0}, size)))
	}
	return h.dialRaw(append([]byte(http2.ClientPreface), frames.Bytes()...))
}

func withTLS(config *tls.Config) grpc.DialOption {
	return grpc.WithTransportCredentials(credentials.NewTLS(config))
}

func TestOnePortServesTLSAndPlainTextWithKeptCertificate(t *testing.T) {
	dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
	_, err := SelfSigned(dir, log)
	must(t, err)
	saved, err := os.ReadFile(filepath.Join(dir, "rocketmq.crt"))
	must(t, err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(saved)

	h := newHarness(t, func(h *harness) { h.cfg.SelfSigned, _ = SelfSigned(dir, log) })

	h.dial(withTLS(&tls.Config{RootCAs: trusted}), "secure").send(newMessage("orders", "one"))
	h.client("plain").send(newMessage("orders", "two"))
}

func TestClientOfRocketMQ4GetsLineInLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	file, err := os.Create(path)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	h := newHarness(t, func(h *harness) { h.logger = slog.New(slog.NewTextHandler(file, nil)) })

	_, _ = io.ReadAll(h.dialRaw([]byte("\x00\x00\x00\x10\x00\x00\x00\x0c{\"code\":105}"))) // it ends, perhaps with a reset

	if log, _ := os.ReadFile(path); !strings.Contains(string(log), "remoting protocol of RocketMQ 4.x") {
		t.Errorf("the log is:\n%s", log)
	}
}

func TestConnectionsBeyondTheLimitAreClosed(t *testing.T) {
	h := newHarness(t, func(h *harness) {
		h.cfg.Admission = admission.DefaultLimits()
		h.cfg.Admission.Connections = 1
	})
	first := h.client("first")
	first.send(newMessage("orders", "one"))

	_, _ = io.ReadAll(h.dialRaw(nil))

	if got := h.metric(refusals, admission.TooManyConnections); got != 1 {
		t.Errorf("%v connections were refused, want 1", got)
	}
	first.conn.Close()
	eventually(t, "the connection is gone", func() bool { return h.metric("penstock_rocketmq_connections", "") == 0 })
}

func TestAnnouncedRequestsTakeLittleMemoryAndHoldUpNobody(t *testing.T) {
	h := newHarness(t)
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := heap()

	for range 100 {
		h.announce(1, maxSendBytes)
	}
	h.announce(1, 1<<31)
	eventually(t, "all have arrived", func() bool {
		return h.requests.used() == 100*(2*streamWindow+requestOverhead) && h.metric(refusals, serving.RefusedSize) == 1
	})

	if grown := heap() - before; grown > 32<<20 {
		t.Errorf("the heap has grown by %d MiB", grown>>20)
	}
	h.announce(500, maxSendBytes) // more than one connection may have
	eventually(t, "some are refused", func() bool { return h.metric(refusals, serving.RefusedMemory) > 0 })
	h.client("other").send(newMessage("orders", string(make([]byte, 4<<20))))
	for _, c := range h.connections.List() {
		c.Close() // or the drain would wait for the requests
	}
}

func TestStalledRequestEndsItsConnection(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.StallTimeout = 20 * time.Millisecond })

	_, _ = io.ReadAll(h.announce(1, 1<<20))

	eventually(t, "its memory is released", func() bool {
		return h.requests.used() == 0 && h.metric(refusals, serving.RefusedReadTimeout) == 1
	})
}

func TestRequestThatItsClientGivesUpIsNotCountedAsBad(t *testing.T) {
	const requests = "penstock_rocketmq_requests_total"
	h := newHarness(t)
	conn := h.announce(1, 100)
	eventually(t, "it has arrived", func() bool { return h.requests.used() == 100+requestOverhead })

	conn.Close()

	eventually(t, "it is counted", func() bool { return h.metric(requests, "SendMessage") == 1 })
	if h.metric(requests, v2.Code_PROXY_TIMEOUT.String()) != 1 {
		t.Error("it does not count as PROXY_TIMEOUT")
	}
}

func TestLargeRequestsTakeTurnsWhenMemoryIsShort(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.RequestMemory = 4 << 20 })

	var senders sync.WaitGroup
	for range 8 {
		c := h.client("producer")
		senders.Go(func() {
			large := newMessage("orders", string(make([]byte, 2<<20)))
			resp, err := c.SendMessage(c.ctx, &v2.SendMessageRequest{Messages: []*v2.Message{large}})
			if resp.GetStatus().GetCode() != v2.Code_OK {
				t.Errorf("a send got %v, %v", resp, err)
			}
		})
	}
	senders.Wait()

	eventually(t, "all memory is released", func() bool { return h.requests.used() == 0 })
}

// rawCodec sends bytes as they are.
type rawCodec struct{ codec }

func (rawCodec) Unmarshal(data mem.BufferSlice, v any) error { return protobufCodec.Unmarshal(data, v) }

func TestUndecodableRequestGetsStatus(t *testing.T) {
	const service = "/apache.rocketmq.v2.MessagingService/"
	c := newHarness(t).client("client")

	for want, request := range map[v2.Code][]byte{
		v2.Code_BAD_REQUEST:       {0x0a, 0x7f, 1},
		v2.Code_PAYLOAD_TOO_LARGE: make([]byte, maxRequestBytes+1),
	} {
		resp := &v2.QueryRouteResponse{}
		must(t, c.conn.Invoke(c.ctx, service+"QueryRoute", mem.SliceBuffer(request), resp, grpc.ForceCodecV2(rawCodec{})))
		expectCode(t, resp.Status, want)
	}

	if _, err := c.SyncLiteSubscription(c.ctx, &v2.SyncLiteSubscriptionRequest{}); status.Code(err) != codes.Unimplemented {
		t.Errorf("a method that is not served got %v", err)
	}
}
