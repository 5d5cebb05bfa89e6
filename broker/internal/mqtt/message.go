package mqtt

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttfilter"
)

// The headers of a record. User properties have their own names.
const (
	headerPrefix        = "mqtt."
	headerTopic         = "mqtt.topic" // only other producers set it
	headerQoS           = "mqtt.q"     // 0, 1 or 2, and then r if the message is to be retained
	headerContentType   = "mqtt.ct"
	headerResponseTopic = "mqtt.rt"
	headerCorrelation   = "mqtt.cd"
	headerPayloadFormat = "mqtt.pf"
	headerExpiry        = "mqtt.exp"  // in Unix ms
	headerSender        = "mqtt.from" // the number of a session that has a subscription with No Local

	// escapePrefix goes before the name of a user property that would otherwise mean something to the broker.
	escapePrefix = "mqtt.user."
)

var qosValues = [3][]byte{[]byte("0r"), []byte("1r"), []byte("2r")}

// appendHeaders appends the headers of the record for a packet. Their values point into it. sender may be 0.
func appendHeaders(headers []batch.Header, p *packet.Publish, now int64, sender sessionNumber) []batch.Header {
	qos := qosValues[p.QoS]
	if !p.IsRetained {
		qos = qos[:1]
	}
	headers = append(headers, batch.Header{Key: headerQoS, Value: qos})
	if sender != 0 {
		headers = append(headers, batch.Header{Key: headerSender, Value: strconv.AppendUint(nil, uint64(sender), 16)})
	}

	for property := range p.Properties.All() {
		h := batch.Header{Value: property.Value}
		switch property.ID {
		case packet.ContentType:
			h.Key = headerContentType
		case packet.ResponseTopic:
			h.Key = headerResponseTopic
		case packet.CorrelationData:
			h.Key = headerCorrelation
		case packet.PayloadFormat:
			h = batch.Header{Key: headerPayloadFormat, Value: []byte{'0' + byte(property.Number)}}
		case packet.MessageExpiry:
			h = batch.Header{Key: headerExpiry, Value: strconv.AppendInt(nil, now+1000*int64(property.Number), 10)}
		case packet.UserProperty:
			if h.Key = string(property.Name); strings.HasPrefix(h.Key, headerPrefix) || strings.HasPrefix(h.Key, "penstock.") {
				h.Key = escapePrefix + h.Key
			}
		default:
			continue
		}
		headers = append(headers, h)
	}
	return headers
}

// checkMessage returns an error if a publish or a will can't be a message.
func checkMessage(p *packet.Publish) *packet.Error {
	if !isName(p.Topic) {
		return packet.Errorf(packet.TopicInvalid, "a topic name needs 1 to %d bytes and up to %d levels, and can't have wildcards",
			maxTopicBytes, maxLevels)
	}

	count, size := 0, 0
	for property := range p.Properties.All() {
		switch {
		case property.ID == packet.UserProperty:
			count, size = count+1, size+len(property.Name)+len(property.Value)
		case property.ID == packet.ResponseTopic && !mqttfilter.IsName(string(property.Value)):
			return packet.Errorf(packet.ProtocolError, "the response topic is no topic name")
		case property.ID == packet.PayloadFormat && property.Number == 1 && !utf8.Valid(p.Payload):
			return packet.Errorf(packet.PayloadFormatInvalid, "the payload is not UTF-8, although its format indicator says so")
		}
	}
	if count > maxUserProperties || size > maxPropertyBytes {
		return packet.Errorf(packet.QuotaExceeded, "a message may have %d user properties with %d bytes", maxUserProperties, maxPropertyBytes)
	}
	return nil
}

// link says where the record of a message is.
type link struct {
	number int64 // that the dispatcher has given it
	queue  queue.ID
	offset int64
}

// message is a record as it is sent to clients. Feeds share it, and only users changes once they have it.
type message struct {
	link
	name       string
	route      int // in the topic map
	qos        byte
	isRetained bool
	expires    int64 // in Unix ms; 0: never
	sender     sessionNumber
	properties packet.Properties // without the expiry
	payload    []byte

	filters []filterID // that matched it when it was dispatched or read
	users   int        // the live queues that have it
}

// size returns about how much memory the message takes.
func (m *message) size() int {
	const overhead = 200
	return overhead + len(m.name) + len(m.properties) + len(m.payload) + 8*len(m.filters)
}

// newMessage returns the message for a record of a topic, or nil if it has no name there. The payload is not copied. A record
// that names no QoS is sent with that of each subscription.
func (m TopicMap) newMessage(topicName string, r *batch.Raw) *message {
	made := &message{qos: 2, payload: r.Value}
	var name []byte
	var seen [packet.UserProperty]bool
	for key, value := range r.Headers() {
		if string(key) == headerTopic {
			name = value
		} else if id := made.addHeader(key, value); id != 0 && !seen[id] {
			seen[id] = true
			made.addProperty(id, value)
		}
	}

	hasOwnName := name != nil
	if !hasOwnName {
		name = r.Key
	}
	made.name = string(name)
	if made.route = m.routeIn(topicName, made.name); made.route < 0 && !hasOwnName {
		made.name = m.nameOfKey(topicName, made.name)
		made.route = m.routeIn(topicName, made.name)
	}
	if made.route < 0 || !utf8.ValidString(made.name) {
		return nil
	}
	return made
}

// addHeader reads a header into the message. For a property that may be there only once it returns the id instead.
func (m *message) addHeader(key, value []byte) packet.PropertyID {
	switch string(key) {
	case headerQoS:
		if len(value) > 0 && value[0] >= '0' && value[0] <= '2' {
			m.qos = value[0] - '0'
		}
		m.isRetained = bytes.HasSuffix(value, []byte("r"))
	case headerExpiry:
		m.expires, _ = strconv.ParseInt(string(value), 10, 64) // 0 if it is no number
	case headerSender:
		number, _ := strconv.ParseUint(string(value), 16, 64)
		m.sender = sessionNumber(number)
	case headerContentType:
		return packet.ContentType
	case headerResponseTopic:
		return packet.ResponseTopic
	case headerCorrelation:
		return packet.CorrelationData
	case headerPayloadFormat:
		return packet.PayloadFormat
	default:
		if packet.IsText(key) && packet.IsText(value) {
			m.properties = m.properties.WithUser(bytes.TrimPrefix(key, []byte(escapePrefix)), value)
		}
	}
	return 0
}

// addProperty adds a property, unless a client would have to refuse its value.
func (m *message) addProperty(id packet.PropertyID, value []byte) {
	isValid := packet.IsText(value)
	switch id {
	case packet.PayloadFormat:
		if string(value) == "0" || string(value) == "1" {
			m.properties = m.properties.WithNumber(id, uint32(value[0]-'0'))
		}
		return
	case packet.CorrelationData:
		isValid = len(value) <= packet.MaxString
	case packet.ResponseTopic:
		isValid = isValid && mqttfilter.IsName(string(value))
	}
	if isValid {
		m.properties = m.properties.With(id, value)
	}
}

// detach makes the message independent of the batch from which it was read.
func (m *message) detach() { m.payload = slices.Clone(m.payload) }
