package mqtt

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestOnlySoManyFiltersOfASessionCanMatchOneMessage(t *testing.T) {
	var overlapping, alike []string
	for i := range maxShapesOfSession + 1 {
		overlapping = append(overlapping, strings.NewReplacer("0", "a/", "1", "+/").Replace(fmt.Sprintf("%08b", i+1))+"a")
		alike = append(alike, fmt.Sprint("a/a/a/a/a/a/a/+/", i))
	}
	c := newHarness(t).connect(v5, hello{})

	if got := c.trySubscribe(0, nil, overlapping...); string(got) != strings.Repeat("\x00", maxShapesOfSession)+"\x97" {
		t.Errorf("the SUBACK has %x", got)
	}
	c.subscribe(0, alike...).unsubscribe(overlapping[1])
	c.subscribe(0, overlapping[maxShapesOfSession])
}

func TestAnAnnouncedSizeTakesNoMemory(t *testing.T) {
	h := newHarness(t)
	large := packet.Publish{Topic: "a", Payload: make([]byte, 1000<<10)}
	paused := h.connect(v5, hello{})
	paused.write(large.AppendTo(nil, v5)[:readBufferBytes+1])

	eventually(t, "the buffer has grown", func() bool { return h.incoming.wanted.Load() > 0 })
	if taken := h.incoming.wanted.Load(); taken > 2*readBufferBytes {
		t.Errorf("it takes %d bytes", taken)
	}
	paused.write(large.AppendTo(nil, v5)[readBufferBytes+1:])
	paused.ping()
}

func TestExpiredRetainedMessagesGiveTheirRoomBack(t *testing.T) {
	h := newHarness(t)
	c := h.connect(v5, hello{})
	c.send(packet.Publish{Topic: "short", Payload: []byte("x"), QoS: 1, IsRetained: true, Properties: number(packet.MessageExpiry, 600)})
	c.retain("long", "x", 1)
	c.subscribe(1, "+").expectMessages("long x 1r", "short x 1r")

	must(t, h.removeExpiredRetained(now()+time.Hour.Milliseconds()))

	c.subscribe(1, "+").expectMessages("long x 1r")
	if keys := h.countKeys(keyRetained); keys != 1 {
		t.Errorf("%d messages are stored", keys)
	}
}

func TestABurstOfRetainedMessagesIsRefusedBeyondTheLimit(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.MaxRetainedBytes = 1000 })
	c, payload := h.connect(v5, hello{}), strings.Repeat("x", 400)
	var burst []byte
	for _, name := range []string{"a", "a", "a", "b", "c", "b", "d"} {
		p := packet.Publish{Topic: name, Payload: []byte(payload), QoS: 1, IsRetained: true, PacketID: c.nextID()}
		burst = p.AppendTo(burst, v5)
	}

	c.write(burst)

	for i, want := range []packet.Reason{0, 0, 0, 0, packet.QuotaExceeded, 0, packet.QuotaExceeded} {
		if got := c.expect(packet.TypePubAck); got.reason != want {
			t.Errorf("PUBACK %d has %v, want %v", i, got.reason, want)
		}
	}
	c.subscribe(1, "+").expectMessages("a "+payload+" 1r", "b "+payload+" 1r")
	c.expectNothing()

	h.mu.Lock()
	defer h.mu.Unlock()
	if r := &h.retained; r.reserved != 0 || len(r.reservations)+len(r.undispatched) > 0 {
		t.Errorf("reservations are left: %+v", r)
	}
}

func TestARetainedMessageThatIsNotStoredGivesItsRoomBack(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.MaxRetainedBytes = 1000 })
	c := h.connect(v5, hello{})
	h.disk.SetFault(func(disk.Op, string) error { return syscall.EIO })

	if reason := c.send(packet.Publish{Topic: "a", Payload: make([]byte, 800), QoS: 1, IsRetained: true}); !reason.IsFailure() {
		t.Fatalf("the PUBACK has %v", reason)
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.retained.hasRoom("b", 800, h.config.MaxRetainedBytes) {
		t.Error("the room is still taken")
	}
}

func TestARetainedMessageOfADeletedTopicGivesItsRoomBack(t *testing.T) {
	const deleted queue.ID = 1000
	h := newHarness(t, func(h *harness) { h.cfg.MaxRetainedBytes = 1000 })
	reserved := h.reserveRetained(&packet.Publish{Topic: "a", Payload: make([]byte, 800)})
	h.settleReservations(map[queue.ID]*part{deleted: {reserved: reserved, end: 1}})

	h.releaseStaleReservations()

	c := h.connect(v5, hello{})
	if reason := c.send(packet.Publish{Topic: "b", Payload: make([]byte, 800), QoS: 1, IsRetained: true}); reason != 0 {
		t.Errorf("the PUBACK has %v", reason)
	}
}

func TestABacklogInCompressedBatchesIsReadInPieces(t *testing.T) {
	h := newHarness(t)
	h.connect(v5, persistent("s")).subscribe(1, "cmd/+/set").disconnect()
	var want []string
	for range 2 {
		builder := &batch.Builder{Codec: batch.Gzip}
		for range 20 {
			builder.Add(batch.Record{Time: now(), Key: []byte("7"), Value: fmt.Append(nil, len(want))})
			want = append(want, fmt.Sprint("cmd/7/set ", len(want), " 1"))
		}
		h.produce("commands", builder)
	}
	h.connect(v5, hello{}).expectNothing() // so all are dispatched

	h.connect(v5, withWindow(persistent("s"), 4)).expectMessages(want...)

	h.plainBatches.mu.Lock()
	defer h.plainBatches.mu.Unlock()
	if decompressed := h.plainBatches.next; decompressed != 2 {
		t.Errorf("%d batches were decompressed", decompressed)
	}
}

func TestAWillNeedsItsRightsAtTheEndOfTheConnection(t *testing.T) {
	h := newHarness(t, withUsers)
	withWill := as("fleet", "7")
	withWill.will = will("fleet/7/state", nil)
	device := h.connect(v5, withWill)
	admin := h.connect(v5, as("admin", "a")).subscribe(1, "fleet/#")

	h.deny(access.Write, access.MQTTFilter, "fleet/#")
	device.disconnect(0x04) // with the will
	h.connect(v5, as("admin", "b")).publish("fleet/7/state", "later", 1)

	admin.expectMessages("fleet/7/state later 1")
}

func TestAPageThatPointsItsOwnNameAtTheBrokerIsRefused(t *testing.T) {
	open, secured := newHarness(t), newHarness(t, withUsers)
	from := func(host string) *http.Request {
		return &http.Request{Host: host, Header: http.Header{"Origin": {"http://" + host}}}
	}

	got := []bool{
		open.acceptsOrigin(from("page.example:1883"), false),
		open.acceptsOrigin(from("page.example:1883"), true),
		open.acceptsOrigin(from("127.0.0.1:1883"), false),
		secured.acceptsOrigin(from("page.example:1883"), false),
	}
	if !slices.Equal(got, []bool{false, true, true, true}) {
		t.Errorf("got %v", got)
	}
}

func TestALargePacketMayTakeLongerThanTheKeepAlive(t *testing.T) {
	tier.In(t, tier.Full)
	c := newHarness(t, func(h *harness) { h.cfg.StallTimeout = time.Minute }).dial(v5)
	large := (&packet.Publish{Topic: "a", QoS: 1, PacketID: 1, Payload: make([]byte, 100<<10)}).AppendTo(nil, v5)

	c.write(slices.Concat(c.encodeConnect(hello{keepAlive: 1}), large[:50<<10]))
	c.expect(packet.TypeConnAck)
	time.Sleep(2 * time.Second) // more than one and a half keep alives
	c.write(large[50<<10:])

	c.expect(packet.TypePubAck)
}
