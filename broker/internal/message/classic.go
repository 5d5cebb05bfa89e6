package message

import (
	"bytes"
	"encoding/base64"
	"iter"
	"math"
	"net/netip"
	"strconv"
	"strings"
	"unicode/utf8"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/batch"
)

// The headers that only the messages of classic clients have.
const (
	HeaderFlag          = "__FLAG"
	HeaderRetries       = "RECONSUME_TIME"
	HeaderRetryTopic    = "RETRY_TOPIC"
	HeaderOriginalID    = "ORIGIN_MESSAGE_ID"
	HeaderProducerGroup = "PGROUP" // of a transactional message
	HeaderDelayLevel    = "DELAY"
)

// The properties that the broker adds for classic clients, and does not store.
const (
	PropertyRegion        = "MSG_REGION"
	PropertyTransactionID = "__transactionId__"
	PropertyChecks        = "TRANSACTION_CHECK_TIMES"

	propertyTransactional = "TRAN_MSG"
)

// In the properties of a classic message, one byte ends each name, and another ends each value.
const (
	endOfName  = "\x01"
	endOfValue = "\x02"
)

// MaxClassicProperties is the size of the largest properties that a producer may send. Consumers can get 32,767 bytes,
// and the broker adds some properties to a message that is retried.
const MaxClassicProperties = math.MaxInt16 - 1024

// Classic is a message of the remoting protocol.
type Classic struct {
	Body       []byte
	Properties string
	Flag       int32
	Retries    int32
	BornTime   int64 // Unix ms
	BornHost   string

	DeliverAt     int64  // Unix ms; 0: the message is not delayed
	ProducerGroup string // empty: the message is not transactional
}

func eachProperty(properties string) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for property := range strings.SplitSeq(properties, endOfValue) {
			name, value, _ := strings.Cut(property, endOfName)
			if name != "" && value != "" && !yield(name, value) {
				return
			}
		}
	}
}

// MaxHeadersOf returns how many headers the record of a message with some properties has at most.
func MaxHeadersOf(properties string) int {
	// addFields adds some headers, and the last property may lack its terminator.
	const added = 7

	// Each key is a header of its own, and spaces separate the keys.
	return added + strings.Count(properties, endOfValue) + strings.Count(properties, " ")
}

// Property returns the value of a property, or "".
func (m *Classic) Property(name string) (value string) {
	if !strings.Contains(m.Properties, name) {
		return ""
	}
	for other, v := range eachProperty(m.Properties) {
		if other == name {
			value = v
		}
	}
	return value
}

// isTransient reports whether a property of a classic message is not stored as it was sent. Clients use some of these
// only for themselves, and the others have fields.
func isTransient(name string) bool {
	switch name {
	case "WAIT", "MIN_OFFSET", "MAX_OFFSET", "CONSUME_START_TIME", "MAX_RECONSUME_TIMES", "TIMER_DELAY_SEC",
		"TIMER_DELAY_MS", PropertyRegion, PropertyTransactionID, PropertyChecks, propertyTransactional:
		return true
	case HeaderType, HeaderBornTime, HeaderBornHost, HeaderDeliveryTime, HeaderFlag, HeaderRetries, HeaderProducerGroup:
		return true
	}
	return false
}

// ToRecord checks the message, and returns its record without a time. The value is the message's body, not a copy. The
// error is an *Error.
func (m *Classic) ToRecord(rules Rules) (batch.Record, error) {
	switch {
	case len(m.Body) > rules.MaxBodyBytes:
		return batch.Record{}, refuse(v2.Code_MESSAGE_BODY_TOO_LARGE,
			"the body has more than %d bytes (rocketmq.max.body.bytes)", rules.MaxBodyBytes)
	case len(m.Properties) > MaxClassicProperties:
		return batch.Record{}, refuse(v2.Code_MESSAGE_PROPERTIES_TOO_LARGE,
			"the properties have %d bytes, and the limit is %d", len(m.Properties), MaxClassicProperties)
	case !utf8.ValidString(m.Properties):
		return batch.Record{}, refuse(v2.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "the properties are not UTF-8")
	}

	h := headers{list: make([]batch.Header, 0, 6), values: make([]byte, 0, len(m.Properties)+64)}
	for name, value := range eachProperty(m.Properties) {
		if name == HeaderKeys {
			for key := range strings.SplitSeq(value, " ") {
				h.addIfSet(HeaderKeys, key)
			}
		} else if !isTransient(name) {
			h.add(name, value)
		}
	}
	m.addFields(&h)

	r := batch.Record{Value: m.Body, Headers: h.list}
	if r.Value == nil {
		r.Value = []byte{} // null would be a tombstone
	}
	r.Key = keyOf(r, rules)
	return r, nil
}

func (m *Classic) addFields(h *headers) {
	if m.ProducerGroup != "" {
		h.add(HeaderType, v2.MessageType_TRANSACTION.String())
		h.add(HeaderProducerGroup, m.ProducerGroup)
	} else if m.DeliverAt != 0 {
		h.add(HeaderType, v2.MessageType_DELAY.String())
		h.addNumberIfSet(HeaderDeliveryTime, m.DeliverAt)
	}

	h.addNumberIfSet(HeaderBornTime, m.BornTime)
	h.addIfSet(HeaderBornHost, m.BornHost)
	h.addNumberIfSet(HeaderFlag, int64(m.Flag))
	h.addNumberIfSet(HeaderRetries, int64(m.Retries))
}

// ClassicView is what a classic client sees of a record, besides its value. One view can read many records in turn.
type ClassicView struct {
	Properties      []byte
	Flag, Retries   int32
	BornTime        int64          // Unix ms
	BornHost        netip.AddrPort // not valid if the record names none
	IsTransactional bool

	keys, others []byte
	bornHostText []byte // from which BornHost was parsed
}

// Read makes the view that of a record. Properties that would exceed the protocol's 32,767 bytes are left out.
func (v *ClassicView) Read(r *batch.Raw, at Place) {
	v.Properties, v.keys, v.others = v.Properties[:0], v.keys[:0], v.others[:0]
	v.Flag, v.Retries, v.BornTime, v.IsTransactional = 0, 0, r.Time, false

	var id, tag, group, bornHost []byte
	for name, value := range r.Headers() {
		switch string(name) {
		case HeaderID:
			id = value
		case HeaderTag:
			tag = value
		case HeaderGroup:
			group = value
		case HeaderBornHost:
			bornHost = value
		default:
			v.readHeader(name, value)
		}
	}
	v.setBornHost(bornHost)

	if len(id) == 0 {
		id = []byte(IDOfPlace(at.TopicID, at.Partition, at.Offset))
	}
	if len(group) == 0 && at.IsFIFOTopic {
		group = r.Key
	}
	v.add(HeaderID, id)
	v.add(HeaderTag, tag)
	v.add(HeaderKeys, bytes.TrimSpace(v.keys))
	v.add(HeaderGroup, group)
	if v.IsTransactional {
		v.add(propertyTransactional, []byte("true"))
	}
	if r.Value == nil {
		v.add(PropertyTombstone, []byte("true"))
	}

	fitting := v.others[:min(len(v.others), math.MaxInt16-len(v.Properties))]
	v.Properties = append(v.Properties, fitting[:bytes.LastIndex(fitting, []byte(endOfValue))+1]...)
}

func (v *ClassicView) readHeader(name, value []byte) {
	switch string(name) {
	case HeaderKeys:
		v.keys = append(append(v.keys, value...), ' ')
	case HeaderType:
		v.IsTransactional = string(value) == "TRANSACTION"
	case HeaderBornTime:
		v.BornTime = parseNumber(value, v.BornTime)
	case HeaderFlag:
		v.Flag = int32(parseNumber(value, 0))
	case HeaderRetries:
		v.Retries = int32(min(max(parseNumber(value, 0), 0), math.MaxInt32))
	default:
		if isPlain(value) {
			v.others = appendProperty(v.others, name, value)
		} else {
			encoded := base64.StdEncoding.AppendEncode(nil, value)
			v.others = appendProperty(v.others, []byte(string(name)+BinarySuffix), encoded)
		}
	}
}

// setBornHost parses an address, unless the previous record had the same. Clients of gRPC may name a host instead.
func (v *ClassicView) setBornHost(text []byte) {
	if bytes.Equal(text, v.bornHostText) {
		return
	}

	v.bornHostText = append(v.bornHostText[:0], text...)
	v.BornHost, _ = netip.ParseAddrPort(string(text))
	if address, err := netip.ParseAddr(string(text)); err == nil {
		v.BornHost = netip.AddrPortFrom(address, 0)
	}
}

// add adds a system property. A value that the protocol can't carry is given in base64.
func (v *ClassicView) add(name string, value []byte) {
	if !isPlain(value) {
		value = base64.StdEncoding.AppendEncode(nil, value)
	}
	v.Properties = appendProperty(v.Properties, []byte(name), value)
}

// AddProperty adds a property to those that Read has found, if it fits. The value must have no separator.
func (v *ClassicView) AddProperty(name, value string) {
	v.Properties = appendProperty(v.Properties, []byte(name), []byte(value))
}

// appendProperty appends a property, if it has a plain name and a value, and fits.
func appendProperty(b, name, value []byte) []byte {
	if len(name) == 0 || len(value) == 0 || !isPlain(name) || len(b)+len(name)+len(value)+2 > math.MaxInt16 {
		return b
	}
	b = append(append(b, name...), endOfName...)
	return append(append(b, value...), endOfValue...)
}

// isPlain reports whether a text can stand in the properties as it is.
func isPlain(text []byte) bool {
	return bytes.IndexByte(text, endOfName[0]) < 0 && bytes.IndexByte(text, endOfValue[0]) < 0 && utf8.Valid(text)
}

func parseNumber(text []byte, otherwise int64) int64 {
	if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return n
	}
	return otherwise
}
