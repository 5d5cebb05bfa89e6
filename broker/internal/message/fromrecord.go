package message

import (
	"crypto/md5"
	"encoding/base64"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/penstockio/penstock/broker/batch"
)

// Place is the location of a stored record.
type Place struct {
	Topic       *v2.Resource // as the client has named it
	TopicID     [16]byte
	IsFIFOTopic bool
	Partition   int32
	Offset      int64
	StoreTime   int64 // Unix ms
}

// FromRecord returns the message for a record. Its body is the record's value, not a copy. The caller adds what belongs
// to one delivery, such as the receipt handle.
func FromRecord(r batch.Record, at Place) *v2.Message {
	digest := md5.Sum(r.Value) // the only digest that all clients format alike
	system := &v2.SystemProperties{
		MessageId:      ID(r, at),
		BodyDigest:     &v2.Digest{Type: v2.DigestType_MD5, Checksum: upperHex(digest[:])},
		BodyEncoding:   v2.Encoding_IDENTITY,
		StoreTimestamp: timestamp(at.StoreTime),
		QueueId:        at.Partition,
		QueueOffset:    new(at.Offset),
	}
	m := &v2.Message{Topic: at.Topic, SystemProperties: system, Body: r.Value}

	for i, h := range r.Headers {
		isOnlyField := i == 0 && len(r.Headers) > 1 && r.Headers[1].Key == HeaderID // see ToRecord
		switch {
		case h.Key == HeaderTraceParent:
			if system.TraceContext == nil {
				system.TraceContext = new(text(h.Value))
			}
			if !isOnlyField {
				setProperty(m, h)
			}
		case !setSystemProperty(system, h):
			setProperty(m, h)
		}
	}

	if r.Value == nil {
		setProperty(m, batch.Header{Key: PropertyTombstone, Value: []byte("true")})
	}
	if system.BornTimestamp == nil {
		system.BornTimestamp = timestamp(r.Time)
	}
	if group := Group(r, at.IsFIFOTopic); group != nil {
		system.MessageGroup = new(text(group))
	}
	switch {
	case system.MessageType != v2.MessageType_MESSAGE_TYPE_UNSPECIFIED:
	case system.MessageGroup != nil:
		system.MessageType = v2.MessageType_FIFO
	default:
		system.MessageType = v2.MessageType_NORMAL
	}
	return m
}

// setSystemProperty reads a header into its field, and reports whether it is a system header.
func setSystemProperty(system *v2.SystemProperties, h batch.Header) bool {
	switch h.Key {
	case HeaderID, HeaderGroup:
	case HeaderTag:
		system.Tag = new(text(h.Value))
	case HeaderKeys:
		for key := range strings.SplitSeq(text(h.Value), " ") {
			if key != "" {
				system.Keys = append(system.Keys, key)
			}
		}
	case HeaderType:
		if t := v2.MessageType(v2.MessageType_value[string(h.Value)]); needsTypeHeader(t) {
			system.MessageType = t
		}
	case HeaderBornTime:
		system.BornTimestamp = parseTimestamp(h.Value)
	case HeaderBornHost:
		system.BornHost = text(h.Value)
	case HeaderDeliveryTime:
		system.DeliveryTimestamp = parseTimestamp(h.Value)
	case HeaderTraceContext:
		system.TraceContext = new(text(h.Value))
	case HeaderOriginTopic:
		system.DeadLetterQueue = &v2.DeadLetterQueue{Topic: text(h.Value), MessageId: system.DeadLetterQueue.GetMessageId()}
	case HeaderOriginID:
		system.DeadLetterQueue = &v2.DeadLetterQueue{Topic: system.DeadLetterQueue.GetTopic(), MessageId: text(h.Value)}
	default:
		return false
	}
	return true
}

// setProperty makes a header a user property. It replaces an earlier header with the same name.
func setProperty(m *v2.Message, h batch.Header) {
	if m.UserProperties == nil {
		m.UserProperties = map[string]string{}
	}

	name := strings.Clone(strings.ToValidUTF8(h.Key, "\uFFFD")) // the key may point into the batch
	if utf8.Valid(h.Value) {
		m.UserProperties[name] = string(h.Value)
		return
	}
	delete(m.UserProperties, name)
	m.UserProperties[name+BinarySuffix] = base64.StdEncoding.EncodeToString(h.Value)
}

// text returns a value as it is if it is UTF-8, and otherwise in base64.
func text(value []byte) string {
	if utf8.Valid(value) {
		return string(value)
	}
	return base64.StdEncoding.EncodeToString(value)
}

// maxTime is the end of the year 9999. Java's client fails on later timestamps.
const maxTime = 253402300799999

func timestamp(ms int64) *timestamppb.Timestamp {
	return timestamppb.New(time.UnixMilli(min(max(ms, 0), maxTime)))
}

// parseTimestamp returns the time in a header, or nil.
func parseTimestamp(value []byte) *timestamppb.Timestamp {
	ms, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		return nil
	}
	return timestamp(ms)
}
