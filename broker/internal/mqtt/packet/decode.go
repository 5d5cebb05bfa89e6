package packet

// Connect is a CONNECT.
type Connect struct {
	Version            Version
	IsCleanStart       bool
	KeepAlive          uint16 // in seconds
	Properties         Properties
	ClientID           []byte
	Will               *Publish
	Username, Password []byte // nil: there is none
}

// DecodeConnect decodes a CONNECT. After an error its Version is the one in which the client can be told, or 0.
func DecodeConnect(packet []byte) (c Connect, err error) {
	d := newDecoder(packet, V311)
	name, version := string(d.binary()), Version(d.byte())
	switch {
	case d.err != nil:
		return c, d.err
	case name != "MQTT" && name != "MQIsdp":
		return c, Errorf(UnsupportedVersion, "the protocol is not MQTT")
	case version < V31 || version > V5 || (version == V31) != (name == "MQIsdp"):
		c.Version = min(max(version, V311), V5)
		return c, Errorf(UnsupportedVersion, "protocol level %d is not served, only MQTT 3.1, 3.1.1 and 5", version)
	}

	const reserved, clean, will, willQoS, willRetain, password, username = 1, 2, 4, 3 << 3, 32, 64, 128
	c.Version, d.version = version, version
	flags := d.byte()
	c.IsCleanStart, c.KeepAlive = flags&clean != 0, uint16(d.number(2))
	hasStrayWillFlags := flags&will == 0 && flags&(willQoS|willRetain) != 0
	hasOnlyPassword := version < V5 && flags&(username|password) == password
	if flags&reserved != 0 || flags&willQoS == willQoS || hasStrayWillFlags || hasOnlyPassword {
		d.fail(Malformed, "the connect flags are not valid")
	}

	c.Properties, c.ClientID = d.properties(ofConnect), d.text()
	if flags&will != 0 {
		c.Will = &Publish{QoS: flags & willQoS >> 3, IsRetained: flags&willRetain != 0}
		c.Will.Properties, c.Will.Topic, c.Will.Payload = d.properties(ofWill), string(d.text()), d.binary()
	}
	if flags&username != 0 {
		c.Username = d.text()
	}
	if flags&password != 0 {
		c.Password = d.binary()
	}
	return c, d.end()
}

// Publish is a PUBLISH, or a will.
type Publish struct {
	Topic       string
	QoS         byte
	IsRetained  bool
	IsDuplicate bool
	PacketID    uint16
	Properties  Properties
	Payload     []byte
}

// DecodePublish decodes a PUBLISH. Its topic is a copy, or the same string as likely if it is equal to that.
func DecodePublish(packet []byte, v Version, likely string) (Publish, error) {
	d := newDecoder(packet, v)
	p := Publish{Topic: likely, QoS: packet[0] >> 1 & 3, IsRetained: packet[0]&1 != 0, IsDuplicate: packet[0]&8 != 0}
	if p.QoS == 3 || p.QoS == 0 && p.IsDuplicate {
		d.fail(Malformed, "the flags of the PUBLISH are not valid")
	}

	if topic := d.text(); string(topic) != likely {
		p.Topic = string(topic)
	}
	if p.QoS > 0 {
		p.PacketID = d.packetID()
	}
	p.Properties = d.properties(ofPublish)
	p.Payload = d.take(len(d.b))
	return p, d.err
}

// DecodeAck decodes a PUBACK, PUBREC, PUBREL or PUBCOMP.
func DecodeAck(packet []byte, v Version) (packetID uint16, reason Reason, err error) {
	d := newDecoder(packet, v)
	packetID = d.packetID()
	reason, _ = d.ending(ofAck)
	return packetID, reason, d.end()
}

// ending reads a reason and properties, of which version 5 may leave out both or the second.
func (d *decoder) ending(allowed propertySet) (reason Reason, properties Properties) {
	if d.version == V5 && len(d.b) > 0 {
		if reason = Reason(d.byte()); len(d.b) > 0 {
			properties = d.properties(allowed)
		}
	}
	return reason, properties
}

// DecodeDisconnect decodes a DISCONNECT.
func DecodeDisconnect(packet []byte, v Version) (Reason, Properties, error) {
	d := newDecoder(packet, v)
	reason, properties := d.ending(ofDisconnect)
	return reason, properties, d.end()
}

// DecodePing checks a PINGREQ.
func DecodePing(packet []byte) error {
	d := newDecoder(packet, V311)
	return d.end()
}

// Options are the options of a subscription.
type Options byte

// QoS returns the highest QoS with which messages may be sent.
func (o Options) QoS() byte { return byte(o) & 3 }

// IsNoLocal reports whether the client does not want its own messages.
func (o Options) IsNoLocal() bool { return o&4 != 0 }

// KeepsRetain reports whether messages keep the retain flag with which they were published.
func (o Options) KeepsRetain() bool { return o&8 != 0 }

// WantsRetained reports whether retained messages are sent for a subscription that is new, or replaces one.
func (o Options) WantsRetained(isNew bool) bool { return o>>4 == 0 || o>>4 == 1 && isNew }

// Filter is a topic filter of a SUBSCRIBE or an UNSUBSCRIBE.
type Filter struct {
	Text    string
	Options Options
}

// Subscribe is a SUBSCRIBE or an UNSUBSCRIBE.
type Subscribe struct {
	PacketID   uint16
	Identifier uint32 // 0: there is none
	Filters    []Filter
}

// DecodeSubscribe decodes a SUBSCRIBE or an UNSUBSCRIBE of up to so many filters.
func DecodeSubscribe(packet []byte, v Version, maxFilters int) (s Subscribe, err error) {
	d, hasOptions := newDecoder(packet, v), TypeOf(packet) == TypeSubscribe
	s.PacketID = d.packetID()
	if hasOptions {
		s.Identifier = d.properties(ofSubscribe).Number(SubscriptionID, 0)
	} else {
		d.properties(ofAll)
	}

	for len(d.b) > 0 {
		f := Filter{Text: string(d.text())}
		if hasOptions {
			f.Options = Options(d.byte())
		}
		switch s.Filters = append(s.Filters, f); {
		case f.Options>>6 != 0, v < V5 && f.Options > 2:
			d.fail(Malformed, "the options of a subscription have reserved bits")
		case f.Options.QoS() == 3, f.Options>>4 == 3:
			d.fail(ProtocolError, "the QoS or the retain handling of a subscription is 3")
		case len(s.Filters) > maxFilters:
			d.fail(QuotaExceeded, "a packet may have %d filters", maxFilters)
		}
	}
	if len(s.Filters) == 0 {
		d.fail(ProtocolError, "the packet has no filter")
	}
	return s, d.err
}
