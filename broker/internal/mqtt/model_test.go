package mqtt

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// device is a client that keeps its part of a session, as the specification asks. Its messages are numbered from 0.
type device struct {
	*client
	id  string
	qos byte

	unanswered *packet.Publish // of a publisher
	isReleased bool

	next     int // of a subscriber: the message that it has not got yet
	received map[uint16]bool
}

type model struct {
	*harness
	random      *rand.Rand
	publisher   *device
	published   int
	subscribers []*device
}

// TestAgainstModel cuts connections and the power at any step of the exchanges. A subscriber of QoS 1 must get every message in
// order, perhaps again. One of QoS 2 must get each exactly once, and so must a group.
func TestAgainstModel(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	m := &model{
		harness:     newHarness(t, func(h *harness) { h.cfg.MaxInflight, h.cfg.Memory = 4, 4<<10 }),
		random:      rand.New(rand.NewPCG(testenv.Seed(t), 1)),
		publisher:   &device{id: "publisher"},
		subscribers: []*device{{id: "one", qos: 1}, {id: "two", qos: 2}, {id: "member", qos: 2}},
	}
	for i, filters := range [][]string{{"a/+", "a/#"}, {"+/b"}, {"$share/g/a/b"}} {
		d := m.subscribers[i]
		d.received = map[uint16]bool{}
		m.reconnect(d)
		d.subscribe(d.qos, filters...)
	}
	m.reconnect(m.publisher)

	for range testenv.Rounds(1500, 10_000) {
		d := m.subscribers[m.random.IntN(len(m.subscribers))]
		switch n := m.random.IntN(200); {
		case n < 50:
			m.publishStep()
		case n < 180:
			m.receiveStep(d)
		case n < 188:
			m.reconnect(d)
		case n < 194:
			m.reconnect(m.publisher)
		case n < 198:
			must(t, m.sweep())
		default:
			m.cutPower(m.random)
			for _, d := range append(m.subscribers, m.publisher) {
				m.reconnect(d)
			}
		}
	}

	for m.publisher.unanswered != nil {
		m.publishStep()
	}
	for _, d := range m.subscribers {
		for m.receiveStep(d) {
		}
	}
}

func (m *model) reconnect(d *device) {
	wasConnected := d.client != nil
	if wasConnected {
		d.socket.Close()
	}
	if d.client = m.connect(v5, persistent(d.id)); d.connAck.hasSession != wasConnected {
		m.t.Fatalf("%s has got %v", d.id, d.connAck)
	}

	if p := d.unanswered; p != nil && d.isReleased {
		d.ack(packet.TypePubRel, p.PacketID)
	} else if p != nil {
		p.IsDuplicate = true
		d.write(p.AppendTo(nil, v5))
	}
}

// publishStep takes the next step of a message of QoS 2. All use the same identifier.
func (m *model) publishStep() {
	switch d := m.publisher; {
	case d.unanswered == nil:
		d.unanswered = &packet.Publish{Topic: "a/b", QoS: 2, PacketID: 1, Payload: fmt.Append(nil, m.published)}
		d.write(d.unanswered.AppendTo(nil, v5))
	case !d.isReleased:
		d.expect(packet.TypePubRec)
		d.ack(packet.TypePubRel, 1)
		d.isReleased = true
		m.published++
	default:
		d.expect(packet.TypePubComp)
		d.unanswered, d.isReleased = nil, false
	}
}

// receiveStep answers the next packet, if one has to come, and reports whether it did.
func (m *model) receiveStep(d *device) bool {
	if d.next >= m.published {
		return false
	}
	r, err := d.tryRead()
	if err != nil {
		m.t.Fatalf("%s waits for message %d of %d: %v", d.id, d.next, m.published, err)
	}
	if r.kind == packet.TypePubRel {
		delete(d.received, r.PacketID)
		d.ack(packet.TypePubComp, r.PacketID)
		return true
	}

	n, _ := strconv.Atoi(string(r.Payload))
	switch {
	case d.received[r.PacketID]:
	case n == d.next:
		d.next++
	case n > d.next || d.qos == 2:
		m.t.Fatalf("%s has got %v, and wants message %d", d.id, r, d.next)
	}
	d.received[r.PacketID] = d.qos == 2
	d.ack(packet.TypePubAck+packet.Type(d.qos-1), r.PacketID)
	return true
}
