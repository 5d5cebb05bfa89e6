package message

import (
	"maps"
	"slices"
	"strconv"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/penstockio/penstock/broker/batch"
)

// Rules are what ToRecord has to know of the broker and the topic.
type Rules struct {
	MaxBodyBytes int
	IsCompacted  bool // a message without a group gives the record its first key
}

// Type returns the type of a message. As in RocketMQ it follows from the fields that are set: a DELAY message without a
// delivery time is NORMAL.
func Type(m *v2.Message) v2.MessageType {
	system := m.GetSystemProperties()
	switch {
	case system.GetMessageType() == v2.MessageType_TRANSACTION:
		return v2.MessageType_TRANSACTION
	case system.GetDeliveryTimestamp() != nil:
		return v2.MessageType_DELAY
	case system.GetMessageGroup() != "":
		return v2.MessageType_FIFO
	case system != nil && system.Priority != nil:
		return v2.MessageType_PRIORITY
	case system.GetLiteTopic() != "":
		return v2.MessageType_LITE
	}
	return v2.MessageType_NORMAL
}

func needsTypeHeader(t v2.MessageType) bool {
	return t == v2.MessageType_DELAY || t == v2.MessageType_TRANSACTION
}

// ToRecord checks a message that a producer has sent, and returns its record without a time. The value is the message's
// body, not a copy, unless that was compressed. The error is an *Error.
func ToRecord(m *v2.Message, rules Rules) (batch.Record, error) {
	body, err := plainBody(m, rules.MaxBodyBytes)
	if err != nil {
		return batch.Record{}, err
	}
	size, err := checkProperties(m)
	if err != nil {
		return batch.Record{}, err
	}

	system := m.SystemProperties
	h := headers{
		list:   make([]batch.Header, 0, 6+len(system.Keys)+len(m.UserProperties)),
		values: make([]byte, 0, size+64),
	}
	h.addSystem(system, Type(m))
	h.addProperties(m.UserProperties)

	r := batch.Record{Value: body, Headers: h.list}
	r.Key = keyOf(r, rules)
	return r, nil
}

// keyOf returns the key for the record of a message, or nil.
func keyOf(r batch.Record, rules Rules) []byte {
	if group := Header(r, HeaderGroup); group != nil || !rules.IsCompacted {
		return group
	}
	if i := slices.IndexFunc(r.Headers, func(h batch.Header) bool { return h.Key == HeaderKeys }); i >= 0 {
		return r.Headers[i].Value
	}
	return nil
}

// headers collects the headers of a record. Their values share one allocation.
type headers struct {
	list   []batch.Header
	values []byte
}

func (h *headers) addSystem(system *v2.SystemProperties, t v2.MessageType) {
	// A producer may also set traceparent as a user property. FromRecord knows the field by its place before the id.
	if trace := system.GetTraceContext(); isTraceParent(trace) {
		h.add(HeaderTraceParent, trace)
	} else {
		h.addIfSet(HeaderTraceContext, trace)
	}
	h.add(HeaderID, system.MessageId)

	h.addIfSet(HeaderTag, system.GetTag())
	for _, key := range system.Keys {
		h.addIfSet(HeaderKeys, key)
	}
	h.addIfSet(HeaderGroup, system.GetMessageGroup())
	if needsTypeHeader(t) {
		h.add(HeaderType, t.String())
	}

	h.addTime(HeaderBornTime, system.BornTimestamp)
	h.addIfSet(HeaderBornHost, system.BornHost)
	h.addTime(HeaderDeliveryTime, system.DeliveryTimestamp)
	h.addIfSet(HeaderOriginTopic, system.DeadLetterQueue.GetTopic())
	h.addIfSet(HeaderOriginID, system.DeadLetterQueue.GetMessageId())
}

// addProperties adds user properties in the order of their names, so that equal messages give equal records.
func (h *headers) addProperties(properties map[string]string) {
	if len(properties) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		h.add(name, properties[name])
	}
}

func (h *headers) add(name, value string) {
	start := len(h.values)
	h.values = append(h.values, value...)
	h.list = append(h.list, batch.Header{Key: name, Value: slices.Clip(h.values[start:])})
}

func (h *headers) addIfSet(name, value string) {
	if value != "" {
		h.add(name, value)
	}
}

func (h *headers) addTime(name string, t *timestamppb.Timestamp) {
	if t != nil {
		h.addNumber(name, t.AsTime().UnixMilli())
	}
}

func (h *headers) addNumberIfSet(name string, n int64) {
	if n != 0 {
		h.addNumber(name, n)
	}
}

func (h *headers) addNumber(name string, n int64) {
	start := len(h.values)
	h.values = strconv.AppendInt(h.values, n, 10)
	h.list = append(h.list, batch.Header{Key: name, Value: slices.Clip(h.values[start:])})
}

// SizeInBatch returns an upper bound for the bytes that records take in a batch.
func SizeInBatch(records ...batch.Record) (size int) {
	const overheadOfRecord, overheadOfHeader = 32, 10

	for i := range records {
		size += overheadOfRecord + len(records[i].Key) + len(records[i].Value)
		for _, h := range records[i].Headers {
			size += overheadOfHeader + len(h.Key) + len(h.Value)
		}
	}
	return size
}
