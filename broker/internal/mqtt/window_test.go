package mqtt

import (
	"fmt"
	"slices"
	"testing"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
)

func withWindow(l hello, size uint32) hello {
	l.properties = slices.Concat(l.properties, number(packet.ReceiveMaximum, size))
	return l
}

func TestRetainedMessagesGoOnAfterAReconnect(t *testing.T) {
	h := newHarness(t)
	pub := h.connect(v5, hello{})
	for i := range 5 {
		pub.retain(fmt.Sprint("r/", i), "x", 1)
	}
	sub := h.connect(v5, withWindow(persistent("s"), 2)).subscribe(1, "r/+")
	sub.expect(packet.TypePublish)
	sub.expect(packet.TypePublish)
	sub.disconnect()

	sub = h.connect(v5, persistent("s"))
	sub.expectMessages("r/0 x 1rd", "r/1 x 1rd", "r/2 x 1r", "r/3 x 1r", "r/4 x 1r")
	sub.disconnect()

	h.connect(v5, persistent("s")).expectNothing()
}

func TestARetainedMessageInFlightIsResentAsItsSuccessor(t *testing.T) {
	h := newHarness(t)
	pub := h.connect(v5, hello{})
	pub.retain("r", "old", 2)
	sub := h.connect(v5, persistent("s")).subscribe(2, "r")
	sub.expect(packet.TypePublish)
	sub.disconnect()

	pub.retain("r", "new", 0)
	pub.subscribe(0, "r").expectMessages("r new 0r")

	h.connect(v5, persistent("s")).expectMessages("r new 2rd")
}

func TestAClientThatHoldsMostOfItsWindowGetsMore(t *testing.T) {
	h := newHarness(t)
	h.connect(v5, persistent("s")).subscribe(1, "jobs").disconnect()
	pub := h.connect(v5, hello{})
	pub.retain("r", "x", 1)
	for range 20 {
		pub.publish("jobs", "x", 1)
	}
	pub.expectNothing() // so all are dispatched

	sub := h.connect(v5, withWindow(persistent("s"), 10))
	for range 8 {
		sub.expect(packet.TypePublish)
	}
	sub.expectMessages(slices.Repeat([]string{"jobs x 1"}, 12)...)
	sub.subscribe(1, "r").expectMessages("r x 1r")
}

func TestARepeatedPublishWithItsReleaseIsAccepted(t *testing.T) {
	inVersions(t, func(h *harness, v packet.Version) {
		c, p := h.connect(v, hello{}), packet.Publish{Topic: "a", QoS: 2, PacketID: 5}
		c.write(p.AppendTo(nil, v))
		c.expect(packet.TypePubRec)

		p.IsDuplicate = true
		c.write(packet.AppendAck(p.AppendTo(nil, v), v, packet.TypePubRel, 5, packet.Success))

		if rec, comp := c.expect(packet.TypePubRec), c.expect(packet.TypePubComp); rec.reason != 0 || comp.reason != 0 {
			c.t.Errorf("got %v and %v", rec, comp)
		}
	})
}
