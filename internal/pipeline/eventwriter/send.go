package eventwriter

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/runtime/kafka"
)

const idHeader, sequenceHeader = "__penstock.id", "__penstock.sequence"

// bufferBytes bounds the converted events that the broker has yet to acknowledge.
const bufferBytes = 8 << 20

// maxMessageBytes is the largest batch of the worker's producers.
const maxMessageBytes = 16 << 20

// send sends the pending events of one table.
func (t *table) send(ctx context.Context) error {
	defer func() { t.pending = nil }()

	if err := t.storeKeys(ctx); err != nil {
		return err
	}
	if err := t.task.store.commit(ctx); err != nil {
		return err
	}
	return t.produceEvents(ctx)
}

// storeKeys adds the keys and the layouts of the pending rows to the store's transaction (I4, I8).
func (t *table) storeKeys(ctx context.Context) error {
	if len(t.pending) == 0 {
		return nil
	}
	if err := t.openTopic(ctx); err != nil {
		return err
	}

	k, s := t.task, &t.state
	topic, generation, done := k.Spec.KeysTopic(s.Definition.Name), connectapi.AppendInt(nil, s.Generation), k.store.noteResult
	now := time.Now()
	for i := range t.pending {
		ev := &t.pending[i]
		if err := k.storeLayout(ctx, ev.envelope); err != nil {
			return err
		}
		if len(ev.key) == 0 {
			continue
		}

		if !t.hasKeysTopic {
			if err := k.createOwnTopic(ctx, topic, "compact"); err != nil {
				return err
			}
			t.hasKeysTopic = true
		}
		if ev.op != streamformat.Delete {
			k.store.produce(ctx, &kgo.Record{Topic: topic, Key: t.storedKey(ev.key), Value: generation, Timestamp: now}, done)
		}
	}
	return nil
}

// storedKey returns a key as the topic of keys has it.
func (t *table) storedKey(key []byte) []byte {
	layout := t.state.KeyLayout
	if t.state.Sweep != nil {
		layout = t.state.Sweep.KeyLayout
	}
	return append(connectapi.AppendInt(make([]byte, 0, len(key)+1), layout), key...)
}

// openTopic creates the topic of the table's events, unless that is done.
func (t *table) openTopic(ctx context.Context) (err error) {
	if t.rules != nil {
		return nil
	}

	k, topic := t.task, t.task.Spec.TopicOf(t.state.Definition.Name)
	if other := k.writers[topic]; other != nil && other != t && other.state.Definition != nil && !other.state.IsDropped {
		return k.Spec.SharedTopicError(other.state.Definition.Name)
	}
	defer k.events.beginWait()()

	if k.Spec.Follower != "" {
		err = k.createOwnTopic(ctx, topic, "delete")
	} else if err = k.CheckWrite(topic); err == nil {
		spec := k.NewTopic
		spec.Name = topic
		_, err = kafka.EnsureTopic(ctx, kadm.NewClient(k.events.client), spec)
	}
	if err != nil {
		return err
	}

	if t.rules, err = kafka.FindOrCreateTopic(ctx, k.events.client, topic); err != nil {
		return err
	}
	k.limits.SetRules(topic, t.rules)
	k.writers[topic] = t

	topics, err := k.describeTopics(ctx, topic)
	t.noteDestinationID(topics[topic])
	return err
}

func (k *Task) createOwnTopic(ctx context.Context, topic, cleanup string) error {
	if err := k.CheckWrite(topic); err != nil {
		return err
	}

	spec := k.OwnTopic
	spec.Name, spec.Partitions = topic, 1
	spec.Settings = map[string]string{
		"cleanup.policy":    cleanup,
		"retention.ms":      "-1",
		"max.message.bytes": strconv.Itoa(maxMessageBytes),
	}
	_, err := kafka.EnsureTopic(ctx, k.admin, spec)
	return err
}

// produceEvents converts and produces the pending events. It leaves out those that were sent before a failure of the table.
func (t *table) produceEvents(ctx context.Context) error {
	if len(t.pending) == 0 {
		return nil
	}

	k, now := t.task, time.Now()
	done := func(r *kgo.Record, err error) {
		k.events.note(err)
		if err == nil && k.Spec.Follower != "" {
			t.queueEnd.Store(r.Offset + 1)
		}
	}

	var produced, bytes int
	for i := range t.pending {
		ev := &t.pending[i]
		if !ev.isOfStream || ev.sequence > t.sent {
			size, err := t.produceEvent(ctx, ev, now, done)
			if err != nil {
				return err
			}
			produced, bytes = produced+1, bytes+size
			if ev.isOfStream {
				t.sent = ev.sequence
			}
		}

		if ev.op == streamformat.Delete && len(ev.key) > 0 {
			t.deletedKeys[string(t.storedKey(ev.key))] = t.checkpoints + 1
		} else if len(t.deletedKeys) > 0 {
			delete(t.deletedKeys, string(t.storedKey(ev.key)))
		}
	}

	k.progress.Add(uint64(len(t.pending)))
	if produced > 0 {
		t.state.EventBytes = int64(bytes / produced)
	}
	t.isDirty, t.pending = true, nil
	return k.events.err()
}

// produceEvent produces an event, and after a delete its tombstone.
func (t *table) produceEvent(ctx context.Context, ev *event, now time.Time, done func(*kgo.Record, error)) (size int, err error) {
	k := t.task
	if k.buffered >= bufferBytes {
		if err := k.flushEvents(ctx); err != nil {
			return 0, err
		}
	}

	r := &kgo.Record{Topic: ev.envelope.topic, Timestamp: now} // without a key, the first partition keeps the order
	if err := k.convertKey(ctx, r, ev); err != nil {
		return 0, err
	}
	t.rules.Open.Place(r)

	var tombstone *kgo.Record
	if ev.op == streamformat.Delete && r.Key != nil {
		tombstone = &kgo.Record{Topic: r.Topic, Partition: r.Partition, Timestamp: now, Key: r.Key, Headers: r.Headers}
	}
	if tombstone == nil || !k.Spec.SendsRows {
		if err := k.convertValue(ctx, r, ev); err != nil {
			return 0, err
		}
		if err := t.rules.Check(r, k.limits.Of(r.Topic), now); err != nil {
			return 0, err
		}
		k.events.produce(ctx, r, done)
	}
	if tombstone != nil {
		k.events.produce(ctx, tombstone, done)
	}
	return len(r.Key) + len(r.Value), nil
}

// convertKey sets the key of a record, and the headers with the event's id, sequence and layout.
func (k *Task) convertKey(ctx context.Context, r *kgo.Record, ev *event) error {
	k.scratch = ev.appendID(k.scratch[:0])
	r.Headers = []kgo.RecordHeader{
		{Key: idHeader, Value: k.keep(k.scratch)},
		{Key: sequenceHeader, Value: k.keep(strconv.AppendInt(k.scratch[:0], ev.sequence, 10))},
	}
	if id := ev.envelope.layoutID; id != nil {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: layoutHeader, Value: id})
	}
	if len(ev.key) == 0 {
		return nil
	}

	key, err := k.KeyConverter.Encode(ctx, r, connectapi.NewValue(ev.envelope.key, ev.key))
	if err != nil {
		return fmt.Errorf("converting a key: %w", err)
	}
	r.Key, r.Partition = k.keep(key), kafka.ByKey
	return nil
}

func (k *Task) convertValue(ctx context.Context, r *kgo.Record, ev *event) error {
	k.scratch = ev.appendValue(k.scratch[:0], r.Headers[0].Value, r.Timestamp)
	value, err := k.ValueConverter.Encode(ctx, r, connectapi.NewValue(ev.envelope.value, k.scratch))
	if err != nil {
		return fmt.Errorf("converting an event: %w", err)
	}
	r.Value = k.keep(value)
	ev.addOriginals(r)

	if len(ev.unavailable) > 0 {
		var names []string
		for _, i := range ev.unavailable {
			names = append(names, ev.envelope.row.Fields()[i].Name)
		}
		text, _ := json.Marshal(names) // texts can always be encoded
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: changeevent.UnavailableHeader, Value: text})
	}
	return nil
}

// keep copies data into a shared buffer, where it is valid until flushEvents. This saves a large allocation for each event.
func (k *Task) keep(data []byte) []byte {
	const spare = 64 << 10

	if len(k.buffer)+len(data) > cap(k.buffer) {
		k.buffer = make([]byte, 0, max(min(2*cap(k.buffer), bufferBytes)+spare, len(data)))
	}
	start := len(k.buffer)
	k.buffer, k.buffered = append(k.buffer, data...), k.buffered+len(data)
	return k.buffer[start:len(k.buffer):len(k.buffer)]
}

func (k *Task) flushEvents(ctx context.Context) error {
	err := k.events.flush(ctx)
	if err == nil {
		k.buffer, k.buffered = k.buffer[:0], 0
	}
	return err
}
