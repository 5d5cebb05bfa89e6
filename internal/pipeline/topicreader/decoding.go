package topicreader

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
	markers "github.com/penstockio/penstock/internal/format/truncation"
	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/schemas"
)

// message is a record of a topic with its event.
type message struct {
	topictables.Event
	record  *kgo.Record
	problem error  // why it can't be read
	memory  []byte // of the decoded key and value
}

// isMarker reports whether a record is what a source's transform has left of a truncation. It has no position by which the events
// of other partitions could be placed before or after it, so only the truncations of whole change events are applied.
func isMarker(r *kgo.Record) bool {
	return r.Value == nil && slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == markers.Header })
}

// decode sets a message from a record. It returns an error only if the schema registry fails, which is not the
// message's fault.
func (k *Task) decode(ctx context.Context, parser *topictables.Parser, r *kgo.Record, m *message) (err error) {
	m.record, m.Unavailable = r, nil
	m.Topic, m.Partition, m.Offset, m.Time = r.Topic, r.Partition, r.Offset, r.Timestamp
	for _, h := range r.Headers {
		if h.Key == changeevent.UnavailableHeader {
			_ = json.Unmarshal(h.Value, &m.Unavailable) // the placeholders remain
		}
	}

	if m.Value, err = k.decodeValue(ctx, r); err == nil {
		m.Key, err = k.decodeKey(ctx, r)
	}
	if err == nil {
		m.keep()
		err = parser.Parse(&m.Event)
	} else if isOfRegistry(err) || ctx.Err() != nil {
		return err
	}

	if m.problem = err; err != nil && k.Settings.HidesAnything() {
		m.problem = errors.New("it is malformed, or its schema is not in the registry") // the error may quote a value
	}
	return nil
}

func isOfRegistry(err error) bool {
	return convert.IsRegistryUnavailable(err) || connectapi.KindOf(err) == connectapi.Config
}

// keep copies the key and the value out of the memory of the converters.
func (m *message) keep() {
	const usualBytes, maxKeptBytes = 256, 64 << 10
	if m.memory == nil || cap(m.memory) > maxKeptBytes {
		m.memory = make([]byte, 0, usualBytes)
	}

	m.memory = m.memory[:0]
	for _, v := range [...]*connectapi.Value{&m.Key, &m.Value} {
		if start := len(m.memory); !v.IsNull() {
			m.memory = append(m.memory, v.Encoded()...)
			*v = connectapi.NewValue(v.Schema(), m.memory[start:])
		}
	}
}

func (k *Task) decodeValue(ctx context.Context, r *kgo.Record) (connectapi.Value, error) {
	switch format := k.Settings.Format; {
	case format == "bytes":
		return connectapi.NewValue(connectapi.OptionalBytesSchema, r.Value), nil
	case format != "text" && k.LacksRegistry && k.Values.IsRegistered(r, r.Value):
		return connectapi.Value{}, errors.New("its schema is in a registry. Set source.schema_registry to the URL of that")
	case format != "text":
		return k.Values.Decode(ctx, r, r.Value)
	case !utf8.Valid(r.Value):
		return connectapi.Value{}, errors.New("it is not UTF-8")
	}
	return connectapi.NewValue(connectapi.OptionalStringSchema, r.Value), nil
}

// decodeKey returns a key that is in none of the formats of values as text or as bytes.
func (k *Task) decodeKey(ctx context.Context, r *kgo.Record) (connectapi.Value, error) {
	if len(r.Key) == 0 {
		return connectapi.Value{}, nil
	}

	isRegistered := k.Keys.IsRegistered(r, r.Key) && (r.Value == nil || k.Values.IsRegistered(r, r.Value))
	if isRegistered || r.Key[0] == '{' || r.Key[0] == '"' {
		if key, err := k.Keys.Decode(ctx, r, r.Key); err == nil || isOfRegistry(err) {
			return key, err
		}
	}
	if utf8.Valid(r.Key) && bytes.IndexByte(r.Key, 0) < 0 {
		return connectapi.NewValue(connectapi.OptionalStringSchema, r.Key), nil
	}
	return connectapi.NewValue(connectapi.OptionalBytesSchema, r.Key), nil
}

// locate returns a problem with the place of its message.
func locate(r *kgo.Record, problem error) error {
	if schemas.CodeOf(problem) == schemas.SchemaNotFound {
		problem = fmt.Errorf("%w. Check that source.schema_registry names the registry of the topic's producers", problem)
	}
	return fmt.Errorf("the message at offset %d in partition %d of topic %s can't be read: %w", r.Offset, r.Partition,
		r.Topic, problem)
}

// explain returns the cause of a pause at a message.
func explain(r *kgo.Record, problem error) error {
	err := locate(r, problem)
	if topictables.IsObstacle(problem) {
		return err
	}
	return fmt.Errorf("%w. To go on without such messages, set source.dead_letter_topic", err)
}

// deadLetterOf returns the record for the dead letter topic. It only names the message if the rules hide anything, or
// if it is large.
func (k *Task) deadLetterOf(r *kgo.Record, problem error) *kgo.Record {
	const maxCopiedBytes = 900 << 10 // a topic takes 1 MB by default

	letter := &kgo.Record{Topic: k.Spec.DeadLetterTopic}
	add := func(name, value string) {
		letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: deadletter.HeaderPrefix + name, Value: []byte(value)})
	}

	if k.Settings.HidesAnything() || sizeOf(r) > maxCopiedBytes {
		letter.Value = fmt.Appendf(nil, `{"topic":%q,"partition":%d,"offset":%d}`, r.Topic, r.Partition, r.Offset)
	} else {
		letter.Key, letter.Value = slices.Clone(r.Key), slices.Clone(r.Value)
		for _, h := range r.Headers {
			letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: slices.Clone(h.Value)})
		}
		add("connector.name", k.Connector)
		add("exception.message", fmt.Sprintf("%.1000s", problem))
	}
	add("topic", r.Topic)
	add("partition", strconv.Itoa(int(r.Partition)))
	add("offset", strconv.FormatInt(r.Offset, 10))
	return letter
}

// sizeOf returns about how much memory a record takes.
func sizeOf(r *kgo.Record) int {
	const overhead = 200
	size := overhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}
