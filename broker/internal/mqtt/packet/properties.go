package packet

import (
	"encoding/binary"
	"iter"
)

// PropertyID identifies a property of version 5.
type PropertyID byte

// The properties that clients send, or that this server does.
const (
	PayloadFormat      PropertyID = 0x01
	MessageExpiry      PropertyID = 0x02
	ContentType        PropertyID = 0x03
	ResponseTopic      PropertyID = 0x08
	CorrelationData    PropertyID = 0x09
	SubscriptionID     PropertyID = 0x0b
	SessionExpiry      PropertyID = 0x11
	AssignedClientID   PropertyID = 0x12
	ServerKeepAlive    PropertyID = 0x13
	AuthMethod         PropertyID = 0x15
	AuthData           PropertyID = 0x16
	RequestProblemInfo PropertyID = 0x17
	WillDelay          PropertyID = 0x18
	RequestResponse    PropertyID = 0x19
	ServerReference    PropertyID = 0x1c
	ReasonString       PropertyID = 0x1f
	ReceiveMaximum     PropertyID = 0x21
	AliasMaximum       PropertyID = 0x22
	Alias              PropertyID = 0x23
	UserProperty       PropertyID = 0x26
	MaximumPacketSize  PropertyID = 0x27
)

// encoding says how the value of a property is written. Those of integers are their sizes.
type encoding int

const (
	asFlag   encoding = 1
	asUint16 encoding = 2
	asUint32 encoding = 4
	asVarint encoding = iota + 5
	asText
	asBinary
	asPair
)

var encodings = [...]encoding{
	PayloadFormat: asFlag, RequestProblemInfo: asFlag, RequestResponse: asFlag,
	ServerKeepAlive: asUint16, ReceiveMaximum: asUint16, AliasMaximum: asUint16, Alias: asUint16,
	MessageExpiry: asUint32, SessionExpiry: asUint32, WillDelay: asUint32, MaximumPacketSize: asUint32,
	SubscriptionID: asVarint,
	ContentType:    asText, ResponseTopic: asText, AssignedClientID: asText, AuthMethod: asText,
	ServerReference: asText, ReasonString: asText,
	CorrelationData: asBinary, AuthData: asBinary,
	UserProperty: asPair,
}

// propertySet has a bit for each id.
type propertySet uint64

// The properties that each packet of a client may have.
const (
	ofAll     propertySet = 1 << UserProperty
	ofMessage             = ofAll | 1<<PayloadFormat | 1<<MessageExpiry | 1<<ContentType | 1<<ResponseTopic | 1<<CorrelationData
	ofPublish             = ofMessage | 1<<Alias
	ofWill                = ofMessage | 1<<WillDelay
	ofConnect             = ofAll | 1<<SessionExpiry | 1<<AuthMethod | 1<<AuthData | 1<<RequestProblemInfo | 1<<RequestResponse |
		1<<ReceiveMaximum | 1<<AliasMaximum | 1<<MaximumPacketSize
	ofAck        = ofAll | 1<<ReasonString
	ofSubscribe  = ofAll | 1<<SubscriptionID
	ofDisconnect = ofAck | 1<<SessionExpiry | 1<<ServerReference

	neverZero propertySet = 1<<SubscriptionID | 1<<ReceiveMaximum | 1<<MaximumPacketSize
)

func (s propertySet) has(id PropertyID) bool { return s>>id&1 != 0 }

// Properties are encoded properties, without their length. Those of a decoded packet are valid.
type Properties []byte

// Property is one of them.
type Property struct {
	ID     PropertyID
	Number uint32
	Name   []byte // of a user property
	Value  []byte // of a string, of binary data, or of a user property
}

func (d *decoder) property() (p Property) {
	if p.ID = PropertyID(d.byte()); int(p.ID) >= len(encodings) || encodings[p.ID] == 0 {
		d.fail(Malformed, "there is no property 0x%02X for clients", byte(p.ID))
		return p
	}

	switch e := encodings[p.ID]; e {
	case asVarint:
		p.Number = d.varint()
	case asText:
		p.Value = d.text()
	case asBinary:
		p.Value = d.binary()
	case asPair:
		p.Name, p.Value = d.text(), d.text()
	default:
		p.Number = d.number(int(e))
	}
	return p
}

// properties reads and checks the properties of a packet. Before version 5 there are none.
func (d *decoder) properties(allowed propertySet) Properties {
	if d.version < V5 {
		return nil
	}

	all := d.take(int(d.varint()))
	each, seen := decoder{b: all}, propertySet(0)
	for len(each.b) > 0 {
		switch p := each.property(); {
		case each.err != nil:
		case p.ID == SubscriptionID && allowed == ofPublish:
			each.fail(ProtocolError, "only a server may publish with a subscription identifier")
		case !allowed.has(p.ID):
			each.fail(Malformed, "this packet can't have property 0x%02X", byte(p.ID))
		case seen.has(p.ID) && p.ID != UserProperty:
			each.fail(ProtocolError, "property 0x%02X is there twice", byte(p.ID))
		case p.Number == 0 && neverZero.has(p.ID), p.Number > 1 && encodings[p.ID] == asFlag:
			each.fail(ProtocolError, "property 0x%02X can't be %d", byte(p.ID), p.Number)
		default:
			seen |= 1 << p.ID
		}
	}
	if each.err != nil && d.err == nil {
		d.b, d.err = nil, each.err
	}
	return all
}

// All returns the properties in their order.
func (ps Properties) All() iter.Seq[Property] {
	return func(yield func(Property) bool) {
		for d := (decoder{b: ps}); len(d.b) > 0; {
			if p := d.property(); d.err != nil || !yield(p) {
				return
			}
		}
	}
}

// Find returns the first property with an id, and whether there is one.
func (ps Properties) Find(id PropertyID) (Property, bool) {
	for p := range ps.All() {
		if p.ID == id {
			return p, true
		}
	}
	return Property{}, false
}

// Number returns the value of a property that is a number, or else a default.
func (ps Properties) Number(id PropertyID, otherwise uint32) uint32 {
	if p, exists := ps.Find(id); exists {
		return p.Number
	}
	return otherwise
}

// WithNumber appends a property that is a number.
func (ps Properties) WithNumber(id PropertyID, n uint32) Properties {
	ps = append(ps, byte(id))
	switch encodings[id] {
	case asFlag:
		return append(ps, byte(n))
	case asUint16:
		return binary.BigEndian.AppendUint16(ps, uint16(n))
	case asUint32:
		return binary.BigEndian.AppendUint32(ps, n)
	}
	return binary.AppendUvarint(ps, uint64(n))
}

// With appends a property that is a string or binary data.
func (ps Properties) With(id PropertyID, value []byte) Properties {
	return appendString(append(ps, byte(id)), value)
}

// WithUser appends a user property.
func (ps Properties) WithUser(name, value []byte) Properties {
	return appendString(ps.With(UserProperty, name), value)
}

// size returns how many bytes the properties take in a packet.
func (ps Properties) size(v Version) int {
	if v < V5 {
		return 0
	}
	return varintSize(len(ps)) + len(ps)
}

func (ps Properties) appendTo(b []byte, v Version) []byte {
	if v < V5 {
		return b
	}
	return append(binary.AppendUvarint(b, uint64(len(ps))), ps...)
}
