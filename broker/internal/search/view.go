package search

import (
	"encoding/base64"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
	"github.com/penstockio/penstock/internal/limits/shorten"
)

// viewSize says how much of a message is shown.
type viewSize struct {
	bodyBytes, textBytes, keys int
	hasProperties              bool
}

var (
	brief = viewSize{bodyBytes: 1 << 10, textBytes: 256, keys: 16}
	whole = viewSize{bodyBytes: 4 << 20, textBytes: 16 << 10, keys: 8192, hasProperties: true}
)

const (
	// maxHeaderBytes bounds the headers that are decoded. Only a Kafka producer can write more.
	maxHeaderBytes = 256 << 10

	maxIDBytes = 1024 // as that of RocketMQ's listener, so that an id in a page can be searched for
)

// viewOfRecord returns a published message. It shares no memory with the record.
func viewOfRecord(t *topic.Topic, partition int32, offset int64, r *batch.Raw, size viewSize) *messages.Message {
	m := &messages.Message{Topic: t.Name, Location: formatLocation(partition, offset), State: messages.Published}
	cut := func(text string, limit int) string {
		m.IsCut = m.IsCut || len(text) > limit
		return strings.Clone(shorten.Cut(text, limit))
	}

	record := batch.Record{Time: r.Time}
	if r.Size()-len(r.Key)-len(r.Value) > maxHeaderBytes {
		m.IsCut = true
	} else {
		record, _ = r.Record() // the headers were checked when they were appended
	}
	if r.Value != nil {
		record.Value = []byte{} // its digest is not needed
	}

	place := message.Place{TopicID: t.ID, Partition: partition, Offset: offset, StoreTime: r.Time}
	converted := message.FromRecord(record, place)
	system := converted.SystemProperties
	m.ID, m.Type = cut(system.MessageId, maxIDBytes), system.MessageType.String()
	m.Tag, m.Group = cut(system.GetTag(), size.textBytes), cut(system.GetMessageGroup(), size.textBytes)
	if m.Group == "" {
		m.Group, _ = textOf(r.Key, size.textBytes)
	}
	for _, key := range system.Keys[:min(len(system.Keys), size.keys)] {
		m.Keys = append(m.Keys, cut(key, size.textBytes))
	}

	m.StoreTime, m.BornTime = system.StoreTimestamp.AsTime(), system.BornTimestamp.AsTime()
	m.BornHost, m.TraceContext = cut(system.BornHost, size.textBytes), cut(system.GetTraceContext(), size.textBytes)
	if system.DeliveryTimestamp != nil {
		m.DeliverAt = system.DeliveryTimestamp.AsTime()
	}
	if size.hasProperties {
		m.Properties = converted.UserProperties
	}

	m.Body, m.IsBase64 = textOf(r.Value, size.bodyBytes)
	m.Bytes = len(r.Value)
	m.IsCut = m.IsCut || len(r.Value) > size.bodyBytes || len(r.Key) > size.textBytes || len(system.Keys) > size.keys
	return m
}

// textOf returns up to limit bytes of a value: as they are if the value is UTF-8, and otherwise in base64.
func textOf(value []byte, limit int) (text string, isBase64 bool) {
	end := min(len(value), limit)
	if !utf8.Valid(value) {
		return base64.StdEncoding.EncodeToString(value[:end]), true
	}
	for end < len(value) && !utf8.RuneStart(value[end]) {
		end--
	}
	return string(value[:end]), false
}

func viewOfParked(p *parked.Message, size viewSize) *messages.Message {
	m := viewOfRecord(p.Topic, p.Partition, -1, &p.Record, size)
	m.Location, m.Checks = p.Handle.String(), p.Checks

	switch p.State {
	case parked.Orphaned, parked.Undecided:
		m.State, m.NextCheck = messages.Undecided, time.UnixMilli(p.Time).UTC()
	case parked.Abandoned:
		m.State, m.DropAt = messages.Abandoned, time.UnixMilli(p.Time).UTC()
	default:
		m.State = messages.Delayed
	}
	return m
}

func viewOfEvents(events []trace.Event) []messages.Event {
	valid := func(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

	views := make([]messages.Event, len(events))
	for i, e := range events {
		views[i] = messages.Event{
			Time:    time.UnixMilli(e.Time).UTC(),
			Event:   e.Kind.String(),
			Group:   valid(e.Group),
			Lane:    valid(e.Lane),
			Attempt: e.Attempt,
			Client:  valid(e.Client),
			User:    valid(e.User),
			Address: e.Address,
		}
	}
	return views
}
