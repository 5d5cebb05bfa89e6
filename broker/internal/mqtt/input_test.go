package mqtt

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
)

func TestBadPacketsEndTheConnectionWithTheirCodes(t *testing.T) {
	inVersions(t, func(h *harness, v packet.Version) {
		bystander := h.connect(v, hello{}).subscribe(0, "#")
		none := bystander.encode(nil)
		publish := func(name string) []byte { return frame(0x30, field(name), none) }
		cases := map[packet.Reason][][]byte{
			packet.Malformed: {
				{0x00, 0},
				{0xc0, 0x80, 0x00},
				{0x30, 0xff, 0xff, 0xff, 0xff, 0x01},
				{0xc1, 0},
				{0xc0, 1, 0},
				{0x60, 2, 0, 1},
				{0x40, 2, 0, 0},
				{0x40, 1, 0},
				frame(0x36, field("a"), []byte{0, 1}, none),
				frame(0x38, field("a"), none),
				frame(0x32, field("a"), []byte{0, 0}, none),
				frame(0x30, []byte{0, 9, 'a'}),
				frame(0x80, []byte{0, 1}, none, field("a"), []byte{0}),
				frame(0x82, []byte{0, 1}, none, field("a"), []byte{0x40}),
				frame(0x82, []byte{0, 1}, none, field("a")),
				publish("a\x00"),
				publish("\xff"),
				publish("\xed\xa0\x80"),
			},
			packet.ProtocolError: {{0x20, 2, 0, 0}, {0xd0, 0}, {0xf0, 0}, frame(0x82, []byte{0, 1}, none), frame(0xa2, []byte{0, 1}, none), publish("")},
			packet.TopicInvalid:  {publish("a/+"), publish("#"), publish(strings.Repeat("/", 65535)), publish(strings.Repeat("a/", maxLevels))},
			packet.TooLarge:      {{0x30, 0xff, 0xff, 0xff, 0x7f}},
			packet.QuotaExceeded: {frame(0x82, []byte{0, 1}, none, bytes.Repeat([]byte{0, 1, 'a', 0}, maxFiltersOfPacket+1))},
		}
		if v == v5 {
			with := func(properties ...byte) []byte { return frame(0x30, field("a"), bystander.encode(properties)) }
			cases[packet.Malformed] = append(cases[packet.Malformed], with(0x7f), with(0x11, 0, 0, 0, 1), with(0x03, 0, 5))
			cases[packet.ProtocolError] = append(cases[packet.ProtocolError], with(1, 0, 1, 0), with(1, 2), with(0x0b, 1), with(8, 0, 1, '#'))
			cases[packet.QuotaExceeded] = append(cases[packet.QuotaExceeded], with(bytes.Repeat([]byte{0x26, 0, 0, 0, 0}, 33)...))
		}

		for reason, all := range cases {
			for _, bad := range all {
				h.t.Logf("%.20x", bad)
				c := h.connect(v, hello{})
				c.write(bad)
				c.expectEnd(reason)
				c.socket.Close()
			}
		}
		h.connect(v, hello{}).publish("\ufeff", "x", 0)
		bystander.expectMessages("\ufeff x 0")
	})
}

func TestBadConnects(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.MaxSessions = 1 })
	h.dial(2).logIn(hello{}, 1)
	h.dial(v5).logIn(hello{id: strings.Repeat("x", maxClientIDBytes+1)}, packet.ClientIDInvalid)
	h.dial(v5).logIn(hello{will: will("a/#", nil)}, packet.TopicInvalid)
	h.dial(v5).logIn(hello{properties: number(packet.ReceiveMaximum, 0)}, packet.ProtocolError)
	h.connect(packet.V31, persistent("first")).ping()
	h.dial(packet.V311).logIn(persistent("second"), 3)

	whole := h.dial(v5).encodeConnect(hello{id: "a", user: "u", password: "p", will: will("w", nil)})
	for _, bad := range [][]byte{{0xc0, 0}, []byte("POST / HTTP/1.1\r\n\r\n"), frame(0x10, field("hj"), []byte{4, 2, 0, 0}), {0x16, 3, 1}} {
		c := h.dial(v5)
		c.write(bad)
		c.expectEnd(0)
	}
	for end := 9; end < len(whole); end++ {
		c := h.dial(v5)
		if c.write(frame(0x10, whole[2:end])); c.expect(packet.TypeConnAck).reason != packet.Malformed {
			t.Errorf("a CONNECT of %d bytes is not malformed", end)
		}
	}
}

func TestSilentClientIsDisconnected(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.LoginTimeout = 50 * time.Millisecond })
	h.dial(v5).expectEnd(0)
}

func heapBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestAnnouncedLengthsTakeNoMemory(t *testing.T) {
	const clients = 100
	h := newHarness(t)
	before := heapBytes()

	for range clients {
		h.connect(v5, hello{}).write([]byte{0x30, 0xf0, 0xff, 0x3f, 0, 1, 'a'})
	}

	large := strings.Repeat("x", 1<<20-16)
	h.connect(v5, hello{}).subscribe(0, "a").publish("b", large, 1)
	if each := (heapBytes() - before) / clients; each > 200<<10 {
		t.Errorf("each client takes %d bytes", each)
	}
}

func TestClientThatNeverReadsHoldsUpNobodyAndLosesNothing(t *testing.T) {
	const count, size = 300, 100 << 10
	h := newHarness(t, func(h *harness) { h.cfg.Memory = 8 << 20 })
	deaf, good := h.connect(v5, hello{}).subscribe(1, "a"), h.connect(v5, hello{}).subscribe(1, "a")
	pub := h.connect(v5, hello{})
	payload := func(i int) string { return fmt.Sprint(i, strings.Repeat("x", size)) }

	for i := range count {
		pub.publish("a", payload(i), 1)
		good.expectMessages("a " + payload(i) + " 1")
	}

	if memory := h.metric("memory_bytes", ""); memory > 2<<20 || h.metric("overflows_total", "") == 0 {
		t.Errorf("%v bytes are in use after %v overflows", memory, h.metric("overflows_total", ""))
	}
	for i := range count {
		deaf.expectMessages("a " + payload(i) + " 1")
	}
}

func TestClientThatNeverReadsIsDisconnected(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.StallTimeout = 100 * time.Millisecond })
	c := h.connect(packet.V311, hello{})

	var err error
	for pings := bytes.Repeat([]byte{0xc0, 0}, 32<<10); err == nil; {
		_ = c.socket.SetWriteDeadline(time.Now().Add(patience))
		_, err = c.socket.Write(pings)
	}

	if isTimeout(err) {
		t.Error(err)
	}
}

func TestLimitsOfSubscriptionsAndRetainedMessages(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.MaxSubscriptions, h.cfg.MaxFilters, h.cfg.MaxRetainedBytes = 2, 3, 1000 })
	a, b := h.connect(v5, hello{}), h.connect(v5, hello{})
	if got := slices.Concat(a.trySubscribe(0, nil, "1", "2", "3", "1"), b.trySubscribe(0, nil, "3", "4", "1")); string(got) != "\x00\x00\x97\x00\x00\x97\x00" {
		t.Errorf("the SUBACKs have %x", got)
	}

	retain := func(name string, size int) packet.Reason {
		defer a.subscribe(32, "1") // which waits for the dispatcher
		return a.send(packet.Publish{Topic: name, QoS: 1, IsRetained: true, Payload: make([]byte, size)})
	}
	got := []packet.Reason{retain("r", 800), retain("s", 800), retain("r", 900), retain("r", 0), retain("s", 800)}
	if !slices.Equal(got, []packet.Reason{0, packet.QuotaExceeded, 0, 0, 0}) {
		t.Errorf("the PUBACKs have %v", got)
	}
}

// webSocketConn lets a test client use WebSocket. It sends each byte in a message of its own.
type webSocketConn struct {
	net.Conn
	stream *webSocket
}

func (c webSocketConn) Read(p []byte) (int, error) { return c.stream.Read(p) }

func (c webSocketConn) Write(p []byte) (n int, err error) {
	for ; n < len(p) && err == nil; n++ {
		_, err = c.stream.Write(p[n : n+1])
	}
	return n, err
}

func TestWebSocket(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.WebSocketOrigins = []string{"https://app.example.com"} })
	dial := func(origin string) (*websocket.Conn, error) {
		dialer := websocket.Dialer{Subprotocols: []string{"mqtt"}}
		socket, response, err := dialer.Dial("ws://"+h.address+"/mqtt", http.Header{"Origin": {origin}})
		if response != nil {
			_, _ = io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
		return socket, err
	}
	if _, err := dial("https://other.example.com"); err == nil {
		t.Error("a foreign page was accepted")
	}

	socket, err := dial("https://app.example.com")
	must(t, err)
	c := newClient(t, webSocketConn{socket.NetConn(), &webSocket{Conn: socket}}, v5)
	c.logIn(hello{}, 0)
	c.subscribe(0, "a").publish("a", "x", 0)
	c.expectMessages("a x 0")

	must(t, socket.WriteMessage(websocket.TextMessage, []byte("text")))
	if c.expectEnd(0); socket.Subprotocol() != "mqtt" {
		t.Errorf("the subprotocol is %q", socket.Subprotocol())
	}
}

func TestTopicMapErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                 "it is empty",
		"a/#":              "is not FILTER=>TOPIC",
		"a#=>t":            "is no topic filter",
		"a=>t/u":           "is no topic name",
		"a/#=>t,a/b/+=>u":  "a/b/+ has no effect after a/#",
		"$share/g/a/#=>t2": "is no topic filter",
	} {
		if _, err := ParseTopicMap(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
