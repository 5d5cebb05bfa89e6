package amqp

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/amqp/wire"
)

// The headers that a record has besides those of its message.
const (
	headerExchange   = "amqp.exchange"
	headerProperties = "amqp.properties"
	headerDeaths     = "amqp.deaths"
)

// never is the expiry of a message without a time to live.
const never = math.MaxInt64

// message is a message with its envelope.
type message struct {
	wire.Content
	exchange, routingKey string
	decoded              wire.Properties // whoever changes them calls encodeProperties

	// ownDeaths counts the first entries of x-death that the broker has written since a client published the message.
	ownDeaths int
}

func (m *message) encodeProperties() { m.Properties = m.decoded.Encode() }

// routingKeys returns the routing key, and those in the headers CC and BCC.
func (m *message) routingKeys() []string {
	keys := []string{m.routingKey}
	for _, v := range append(m.decoded.Headers["CC"].Array(), m.decoded.Headers["BCC"].Array()...) {
		if isName(v) {
			keys = append(keys, v.Text())
		}
	}
	return keys
}

// ttl returns the property expiration in ms, and whether it is set and valid.
func (m *message) ttl() (int64, bool) {
	if !m.decoded.Has(wire.Expiration) {
		return 0, false
	}
	ms, err := strconv.ParseInt(m.decoded.Get(wire.Expiration), 10, 64)
	return ms, err == nil && ms >= 0 && ms <= maxTTL
}

// record returns the record of a message, and an upper bound of its size. AMQP consumers get the encoded properties.
// Simple headers are repeated as text, for lanes and for the clients of other protocols.
func (m *message) record() (r batch.Record, size int) {
	r = batch.Record{Key: []byte(m.routingKey), Value: m.Body}
	for _, name := range slices.Sorted(maps.Keys(m.decoded.Headers)) {
		if text := m.decoded.Headers[name].Text(); text != "" && utf8.ValidString(name) && name != headerDeaths {
			r.Headers = append(r.Headers, batch.Header{Key: name, Value: []byte(text)})
		}
	}
	if m.ownDeaths > 0 {
		r.Headers = append(r.Headers, batch.Header{Key: headerDeaths, Value: []byte(strconv.Itoa(m.ownDeaths))})
	}
	r.Headers = append(r.Headers,
		batch.Header{Key: headerExchange, Value: []byte(m.exchange)},
		batch.Header{Key: headerProperties, Value: m.Properties})

	const recordOverhead, headerOverhead = 32, 6
	size = recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return r, size
}

// messageOf returns the message of a record. A record from another protocol looks as if it was sent through the default
// exchange, and keeps those of its headers that fit into a frame.
func (q *queue) messageOf(r *batch.Raw) *message {
	m := &message{Content: wire.Content{Body: r.Value}, routingKey: q.name}
	if encoded, exists := r.Header(headerProperties); exists && len(encoded) <= 2*maxFrameBytes {
		if decoded, err := wire.DecodeProperties(encoded); err == nil {
			exchange, _ := r.Header(headerExchange)
			m.exchange, m.routingKey, m.Properties, m.decoded = string(exchange), string(r.Key), encoded, decoded
			if deaths, hasDied := r.Header(headerDeaths); hasDied {
				m.ownDeaths, _ = strconv.Atoi(string(deaths))
			}
			return m
		}
	}

	const fieldOverhead = 6
	m.decoded.Headers = wire.Table{}
	room := maxFrameBytes / 2
	for name, value := range r.Headers() {
		if size := fieldOverhead + len(name) + len(value); size <= room && len(name) <= math.MaxUint8 {
			m.decoded.Headers[string(name)] = wire.String(string(value))
			room -= size
		}
	}

	m.encodeProperties()
	return m
}

// expiryOf returns the expiry of a message that has entered the queue at enteredAt. Both times are in Unix ms.
func (q *queue) expiryOf(m *message, enteredAt int64) int64 {
	expiry := int64(never)
	if ttl, exists := m.ttl(); exists {
		expiry = enteredAt + ttl
	}
	if ttl, exists := q.arguments[argMessageTTL].Int(); exists {
		expiry = min(expiry, enteredAt+ttl)
	}
	return expiry
}
