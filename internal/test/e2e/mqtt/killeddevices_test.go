package mqtt

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/eclipse/paho.golang/packets"
)

// numberingDevice publishes numbers from 0 on. It has few packet identifiers, so that each is soon used again.
type numberingDevice struct {
	fleet *killedFleet
	topic string
	qos   byte
	sent  int
	open  []openExchange // in their order
}

type openExchange struct {
	number     int
	isReleased bool
}

const packetIDsOfDevice = 8

func (e openExchange) id() uint16 { return uint16(1 + e.number%packetIDsOfDevice) }

func (d *numberingDevice) publish(w *wire, e openExchange, isDuplicate bool) {
	payload := []byte(strconv.Itoa(e.number))
	w.send(&packets.Publish{Topic: d.topic, QoS: d.qos, PacketID: e.id(), Duplicate: isDuplicate, Payload: payload})
}

func (d *numberingDevice) resume(w *wire) {
	d.fleet.mu.Lock()
	defer d.fleet.mu.Unlock()

	for _, e := range d.open {
		if e.isReleased {
			w.send(&packets.Pubrel{PacketID: e.id()})
		} else {
			d.publish(w, e, true)
		}
	}
	d.fill(w)
}

func (d *numberingDevice) fill(w *wire) {
	for ; len(d.open) < packetIDsOfDevice && !d.fleet.isEnding; d.sent++ {
		e := openExchange{number: d.sent}
		d.open = append(d.open, e)
		d.publish(w, e, false)
	}
}

// handle expects each kind of acknowledgement in the order of the messages.
func (d *numberingDevice) handle(w *wire, answer packets.Packet) error {
	d.fleet.mu.Lock()
	defer d.fleet.mu.Unlock()

	isExpected := false
	switch ack := answer.(type) {
	case *packets.Puback:
		if isExpected = ack.ReasonCode < 0x80 && len(d.open) > 0 && ack.PacketID == d.open[0].id(); isExpected {
			d.open = d.open[1:]
			d.fleet.acknowledged[d.topic]++
		}
	case *packets.Pubrec:
		i := slices.IndexFunc(d.open, func(e openExchange) bool { return !e.isReleased })
		if isExpected = ack.ReasonCode < 0x80 && i >= 0 && ack.PacketID == d.open[i].id(); isExpected {
			d.open[i].isReleased = true
			d.fleet.acknowledged[d.topic]++
			w.send(&packets.Pubrel{PacketID: ack.PacketID})
		}
	case *packets.Pubcomp: // a repeated PUBREL may get 0x92
		if isExpected = len(d.open) > 0 && d.open[0].isReleased && ack.PacketID == d.open[0].id(); isExpected {
			d.open = d.open[1:]
		}
	}
	if !isExpected {
		return fmt.Errorf("got %v while these were open: %v", answer, d.open)
	}

	d.fill(w)
	d.fleet.mayDrop(w)
	return nil
}

// audience is a subscriber, or the members of a shared subscription together.
type audience struct {
	filter string
	qos    byte
	got    map[string]map[int]bool // the numbers of each topic
	total  int
}

func (a *audience) deliver(p *packets.Publish) error {
	number, err := strconv.Atoi(string(p.Payload))
	if a.got[p.Topic] == nil {
		a.got[p.Topic] = map[int]bool{}
	}

	switch got := a.got[p.Topic]; {
	case err != nil:
		return err
	case got[number] && p.QoS == 2:
		return fmt.Errorf("message %d of %s has come twice with QoS 2 through %s", number, p.Topic, a.filter)
	case number > len(got) && !strings.HasPrefix(a.filter, "$share/"):
		return fmt.Errorf("message %d of %s has come before message %d through %s", number, p.Topic, len(got), a.filter)
	case !got[number]:
		got[number] = true
		a.total++
	}
	return nil
}

// checkingDevice acknowledges messages, and gives them to its audience.
type checkingDevice struct {
	fleet      *killedFleet
	audience   *audience
	unreleased map[uint16]string // the messages of QoS 2, by their packet identifiers
}

func (*checkingDevice) resume(*wire) {}

func (d *checkingDevice) handle(w *wire, packet packets.Packet) error {
	d.fleet.mu.Lock()
	defer d.fleet.mu.Unlock()
	d.fleet.mayDrop(w)

	switch p := packet.(type) {
	case *packets.Pubrel:
		delete(d.unreleased, p.PacketID)
		w.send(&packets.Pubcomp{PacketID: p.PacketID})
		return nil
	case *packets.Publish:
		if p.QoS == 1 {
			w.send(&packets.Puback{PacketID: p.PacketID})
			return d.audience.deliver(p)
		}
		if p.QoS == 2 {
			w.send(&packets.Pubrec{PacketID: p.PacketID})
			return d.deliverOnce(p)
		}
	}
	return fmt.Errorf("got %v", packet)
}

func (d *checkingDevice) deliverOnce(p *packets.Publish) error {
	switch message, before := p.Topic+" "+string(p.Payload), d.unreleased[p.PacketID]; before {
	case message:
		return nil
	case "":
		d.unreleased[p.PacketID] = message
		return d.audience.deliver(p)
	default:
		return fmt.Errorf("%s has the packet identifier of %s, which is not released", message, before)
	}
}
