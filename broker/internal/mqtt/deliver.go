package mqtt

import (
	"math"
	"slices"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttfilter"
)

// delivery is how a message goes to one client.
type delivery struct {
	qos         byte
	isRetained  bool // the flag
	isStored    bool // it is from the retained messages
	identifiers []uint32
}

func (d *delivery) add(sub *subscription, m *message) {
	d.qos = max(d.qos, min(m.qos, sub.options.QoS()))
	d.isRetained = d.isRetained || m.isRetained && sub.options.KeepsRetain()
	d.addIdentifier(sub)
}

func (d *delivery) addIdentifier(sub *subscription) {
	if sub.identifier != 0 {
		d.identifiers = append(d.identifiers, sub.identifier)
	}
}

// optionsOf merges the subscriptions that match a message and were made before a number, and reports whether there is one.
func (t *turn) optionsOf(m *message, number int64) (d delivery, exists bool) {
	se := t.conn.session
	for _, id := range m.filters {
		sub := se.subscriptions[id]
		if sub == nil || sub.since >= number || sub.options.IsNoLocal() && m.sender == se.number {
			continue
		}
		if sub.filter == m.name || mqttfilter.Covers(sub.filter, m.name) {
			d.add(sub, m)
			exists = true
		}
	}
	return d, exists
}

// deliver sends a message for the first time, unless it has expired or the client can't have it. The group may be nil.
func (t *turn) deliver(m *message, d delivery, g *group) {
	s, se := t.conn.server, t.conn.session
	switch {
	case m.expires != 0 && m.expires <= t.now:
		s.metrics.count(outcomeExpired, 1)
		return
	case !t.rights.mayGet(m):
		s.metrics.count(outcomeDenied, 1)
		return
	case d.qos == 0:
		t.appendPublish(m, d, nil)
		return
	}

	f := flight{link: m.link, packetID: se.nextPacketID(), qos: d.qos, isSent: true}
	if d.isStored {
		f.retained = m.name
	}
	if !t.appendPublish(m, d, &f) {
		return
	}

	switch {
	case g != nil && d.qos == 1:
		f.group = g
		put(&g.lent, m.number, m.link)
	case g != nil && !slices.Contains(t.groups, g):
		t.groups = append(t.groups, g)
	}
	t.mustStore = t.mustStore || d.qos == 2
	se.flights = append(se.flights, f)
}

// nextPacketID returns an identifier that no message in flight has.
func (se *session) nextPacketID() uint16 {
	for {
		se.lastID = se.lastID%math.MaxUint16 + 1
		// Identifiers are given in turn, so another flight can have this one only after they have come round to the oldest.
		if len(se.flights) > 0 && se.flights[0].packetID == se.lastID {
			se.hasLapped = true
		} else if len(se.flights) == 0 {
			se.hasLapped = false
		}
		if !se.hasLapped || !slices.ContainsFunc(se.flights, func(f flight) bool { return f.packetID == se.lastID }) {
			return se.lastID
		}
	}
}

// appendPublish appends the PUBLISH for a message, whose flight is nil with QoS 0. It reports false if the client takes no packet
// of that size.
func (t *turn) appendPublish(m *message, d delivery, f *flight) bool {
	c := t.conn
	p := packet.Publish{Topic: m.name, QoS: d.qos, IsRetained: d.isRetained, Payload: m.payload}
	if f != nil {
		p.PacketID, p.IsDuplicate = f.packetID, !f.isSent
	}

	var newAlias uint32
	if c.version == packet.V5 {
		newAlias = t.addProperties(&p, m, d)
	}
	if p.Size(c.version) > c.maxPacket {
		c.server.metrics.count(outcomeTooLarge, 1)
		return false
	}
	if newAlias != 0 {
		put(&c.ownAliases, m.name, newAlias)
	}

	t.takeBuffer()
	t.out = p.AppendTo(t.out, c.version)
	t.sent++
	return true
}

// addProperties gives a packet its properties. It returns the alias that the packet sets, or 0.
func (t *turn) addProperties(p *packet.Publish, m *message, d delivery) (newAlias uint32) {
	const maxAliasedBytes = 256
	c, all := t.conn, append(t.properties[:0], m.properties...)
	if m.expires != 0 {
		all = all.WithNumber(packet.MessageExpiry, uint32(min(max((m.expires-t.now+999)/1000, 1), math.MaxUint32)))
	}
	for _, identifier := range d.identifiers {
		all = all.WithNumber(packet.SubscriptionID, identifier)
	}

	if alias := c.ownAliases[m.name]; alias != 0 && !p.IsDuplicate {
		p.Topic, all = "", all.WithNumber(packet.Alias, alias)
	} else if alias == 0 && len(c.ownAliases) < c.maxAliases && len(m.name) <= maxAliasedBytes {
		newAlias = uint32(len(c.ownAliases) + 1)
		all = all.WithNumber(packet.Alias, newAlias)
	}
	p.Properties, t.properties = all, all
	return newAlias
}
