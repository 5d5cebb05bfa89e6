package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/transform"
)

// prepareRecord converts a row to a record in the memory of its batch, and checks that its topic takes it. It returns nil
// if a transform dropped the row; for one that fails see handleFailed. While a schema registry can't be reached, it waits.
//
// clock returns the time against which the record's timestamp is checked.
func (t *Task) prepareRecord(
	work context.Context, row *connectapi.RawRow, place rowPlace, memory *recordMemory, clock func() time.Time,
) (*kgo.Record, error) {
	if err := t.takeTurn(work); err != nil {
		return nil, err
	}

	record := memory.newRecord()
	ok, err := t.convert(work, row, record, memory)
	if convert.IsRegistryUnavailable(err) {
		ok, err = t.convertWhenAvailable(work, row, record, memory, err)
	}
	if ok && t.cfg.DeadLetterTopic != "" {
		t.markOrder(record)
	}
	if ok {
		t.cfg.Trace.Add(record) // first, since a header makes the record larger
		err = t.ensureTopicAndCheck(work, record, clock())
	}

	if err != nil {
		record, err = t.handleFailed(work, row, place, err)
	} else if !ok {
		record = nil
	}
	if t.cfg.Account != nil && record != nil {
		t.countOutgoing(record)
	}
	return record, err
}

// convertWhenAvailable tries to convert a row until the schema registry can be reached, see [convert.Retry].
func (t *Task) convertWhenAvailable(
	work context.Context, row *connectapi.RawRow, record *kgo.Record, memory *recordMemory, failure error,
) (ok bool, err error) {
	t.endTurn()
	t.cfg.Log.Warn("waiting for the schema registry", "error", failure)
	defer t.waits.Begin("the schema registry: " + failure.Error())()
	err = convert.Retry(work, t.cfg.ErrorPolicy.Retry, failure, func() error {
		if err := t.takeTurn(work); err != nil {
			return err
		}
		if ok, err = t.convert(work, row, record, memory); convert.IsRegistryUnavailable(err) {
			t.endTurn()
		}
		return err
	})
	return ok, err
}

// convert fills a record from a row, and keeps its bytes in memory. It returns false if the row is dropped or fails.
func (t *Task) convert(
	work context.Context, row *connectapi.RawRow, record *kgo.Record, memory *recordMemory,
) (ok bool, err error) {
	defer policy.RecoverPanic(&err)

	in := &t.record
	in.Topic, in.Partition, in.Millis = row.Route.Topic, row.Route.Partition, row.Millis
	in.Key, in.Value = row.Key, row.Value
	in.ClearHeaders()
	if row.Headers.Len() > 0 {
		for h := range row.Headers.All() {
			in.Headers = append(in.Headers, h)
		}
	}
	return t.cfg.Pipeline.apply(work, in, record, memory)
}

// Pipeline turns the rows of a connector into records. It is used by one goroutine.
type Pipeline struct {
	Transforms      *transform.Chain
	KeyConverter    convert.Converter
	ValueConverter  convert.Converter
	HeaderConverter convert.HeaderConverter
}

// apply transforms a row and fills a record from it. Its errors are of the type *rowError, unless work has ended.
func (p *Pipeline) apply(
	work context.Context, in *transform.Record, record *kgo.Record, memory *recordMemory,
) (isKept bool, err error) {
	keep, err := p.Transforms.Apply(work, in)
	if err != nil && work.Err() != nil {
		return false, work.Err()
	}
	if err != nil {
		return false, &rowError{policy.Transformation, err}
	}
	if !keep {
		return false, nil
	}

	record.Topic, record.Partition = in.Topic, in.Partition
	record.Headers = record.Headers[:0] // an earlier attempt may have added some
	if in.Millis != connectapi.NoTime {
		record.Timestamp = time.UnixMilli(in.Millis)
	}

	key, err := p.KeyConverter.Encode(work, record, in.Key)
	if err != nil {
		return false, &rowError{policy.KeyConverter, err}
	}
	record.Key = memory.keep(key)

	value, err := p.ValueConverter.Encode(work, record, in.Value)
	if err != nil {
		return false, &rowError{policy.ValueConverter, err}
	}
	record.Value = memory.keep(value)

	headerBytes := 0
	for _, h := range in.Headers {
		if work.Err() != nil {
			return false, work.Err()
		}

		encoded, err := convert.ForHeader(h.Name, p.HeaderConverter).Encode(work, record, h.Value)
		if headerBytes += len(encoded); err == nil && headerBytes > transform.MaxHeaderBytes {
			err = transform.ErrHeadersTooLong
		}
		if err != nil {
			err = fmt.Errorf("header %s: %w", h.Name, err)
			return false, &rowError{policy.HeaderConverter, err}
		}
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: h.Name, Value: memory.keep(encoded)})
	}
	return true, nil
}

// usedTopic is a topic with what its records must keep to.
type usedTopic struct {
	name          string
	rules         *kafka.TopicRules
	maxBatchBytes int
}

// ensureTopicAndCheck creates the record's topic if need be, and returns a *rowError if the topic does not take the
// record. It may flush the producer first, see keepBatchBelow.
//
// now is the time, or that of a short while ago: the clock is not read for every record.
func (t *Task) ensureTopicAndCheck(work context.Context, record *kgo.Record, now time.Time) error {
	if record.Topic != t.lastTopic.name || t.lastTopic.rules == nil {
		rules, err := t.ensureTopic(work, record.Topic)
		if err != nil {
			return err
		}
		t.lastTopic = usedTopic{record.Topic, rules, t.cfg.BatchLimits.Of(record.Topic)}
	}

	t.lastTopic.rules.Open.Place(record)
	if err := t.lastTopic.rules.Check(record, t.lastTopic.maxBatchBytes, now); err != nil {
		err = fmt.Errorf("producing the record with key %s: %w", shortened(record.Key), err)
		return &rowError{policy.KafkaProduce, err}
	}
	if limit := t.lastTopic.rules.MaxBatchBytes; limit > 0 && limit < t.lastTopic.maxBatchBytes {
		return t.keepBatchBelow(work, limit, record)
	}
	return nil
}

// keepBatchBelow is for producers whose batches may be larger than their topic allows, so that a large record gets
// through if it compresses well. Small records must not add up to such a batch, so it sends those before the record
// if need be.
func (t *Task) keepBatchBelow(work context.Context, limit int, record *kgo.Record) error {
	size := kafka.BatchSize(record)
	if t.unflushedBytes += size; t.unflushedBytes <= limit {
		return nil
	}

	t.unflushedBytes = size
	if t.cfg.ExactlyOnce != nil {
		return t.cfg.TransactionalProducer.Flush(work)
	}
	return t.producers.flush(work)
}

// ensureTopic creates the topic of a record before the first record for it, and returns which records the topic takes.
func (t *Task) ensureTopic(work context.Context, topic string) (*kafka.TopicRules, error) {
	if rules := t.topicRules[topic]; rules != nil {
		return rules, nil
	}

	if err := kafka.CheckTopicName(topic); err != nil { // a transform may have made it from the record
		return nil, &rowError{policy.KafkaProduce, fmt.Errorf("producing to topic %.300q: %w", topic, err)}
	}

	endWait := t.beginTopicWait(topic)
	rules, err := t.cfg.Topics.Ensure(work, topic)
	endWait()
	if err != nil {
		return nil, err
	}

	t.setRules(topic, rules)
	return rules, nil
}

// ensureTopicsOf creates the topics of all rows of a batch at once, unless transforms may choose others. One by one, each topic
// would cost a sync of the broker, and its first record would make the producer fetch the metadata of all earlier topics again.
func (t *Task) ensureTopicsOf(work context.Context, batch *host.SourceBatch) {
	ensurer, canEnsure := t.cfg.Topics.(manyTopics)
	if !canEnsure || !t.cfg.Pipeline.Transforms.Empty() {
		return
	}

	topics := map[string]bool{}
	var row connectapi.RawRow
	for rows := batch.Rows(); rows.Next(&row); { // the caller meets any error again
		if !row.Route.Raw && t.topicRules[row.Route.Topic] == nil {
			topics[row.Route.Topic] = true
		}
	}
	if len(topics) < 2 {
		return
	}

	names := slices.Sorted(maps.Keys(topics))
	defer t.beginTopicWait(names[0])()
	for topic, rules := range ensurer.EnsureMany(work, names) {
		t.setRules(topic, rules)
	}
}

// ensureRawTopic creates the topic of a raw route before the first record for it.
func (t *Task) ensureRawTopic(work context.Context, route *connectapi.Route) error {
	if t.topicRules[route.Topic] != nil {
		return nil
	}

	endWait := t.beginTopicWait(route.Topic)
	rules, err := t.cfg.Topics.EnsureRaw(work, route.Topic, route.TopicConfig)
	endWait()
	if err != nil {
		return err
	}

	t.setRules(route.Topic, rules)
	return nil
}

// beginTopicWait notes for the task's status that it waits for a topic, until the result is called.
func (t *Task) beginTopicWait(topic string) (end func()) {
	return t.waits.Begin("the broker to make or describe topic " + topic)
}

func (t *Task) setRules(topic string, rules *kafka.TopicRules) {
	t.cfg.BatchLimits.SetRules(topic, rules)
	t.topicRules[topic] = rules
	t.cfg.Account.Add(budget.Tasks, topicSize)
}

// produceRaw produces a row of a raw route, as it is, and waits until it is durable. The MySQL connector writes its
// schema history this way, which must be there before any row that depends on it.
func (t *Task) produceRaw(work context.Context, row *connectapi.RawRow) error {
	topic := row.Route.Topic
	if err := t.ensureRawTopic(work, row.Route); err != nil {
		return err
	}

	record := &kgo.Record{
		Topic:     topic,
		Partition: row.Route.Partition,
		Key:       bytes.Clone(row.Key.Encoded()),
		Value:     bytes.Clone(row.Value.Encoded()),
	}
	if row.Millis != connectapi.NoTime {
		record.Timestamp = time.UnixMilli(row.Millis)
	}

	err := t.cfg.Producer.ProduceSync(work, record).FirstErr()
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		return fmt.Errorf("writing to topic %s: %w: raise producer.override.max.request.size, or max.message.bytes of the topic",
			topic, err)
	case err != nil:
		return fmt.Errorf("writing to topic %s: %w", topic, err)
	}
	return nil
}

// countAcknowledged counts a record that the broker has acknowledged.
func (t *Task) countAcknowledged(record *kgo.Record) {
	t.acknowledgedRecords.Add(1)
	if record.Topic != t.cfg.DeadLetterTopic {
		t.cfg.Metrics.written.Inc()
		t.cfg.OnTopicUsed(record.Topic)
	}
}

// produceError describes why a record could not be produced. errors.tolerance does not apply: the broker refuses whole
// batches, so this record need not be the one at fault. ensureTopicAndCheck finds such records beforehand, except those
// that are too large after compression, see [kafka.BatchLimits].
func produceError(record *kgo.Record, err error) error {
	switch {
	case kafka.IsTopicRecreated(err):
		return fmt.Errorf("topic %s was deleted, and perhaps created again, while the task wrote to it; "+
			"the task has to start again, from its last committed position: %w", record.Topic, err)

	case errors.Is(err, kerr.PolicyViolation):
		return fmt.Errorf("producing to partition %d of topic %s, which may be closed for writing (%s). When the task has "+
			"restarted, it uses the open partitions for records that name none: %w",
			record.Partition, record.Topic, kafka.WritePartitionsSetting, err)

	case errors.Is(err, kerr.MessageTooLarge):
		return fmt.Errorf("producing a batch to topic %s: %w: its max.message.bytes was lowered meanwhile, "+
			"or the settings of the topic could not be read (the right to describe its configuration is missing), "+
			"or max.request.size and compression.type are both set and a compressed record is too large: "+
			"raise max.message.bytes of the topic, or lower max.request.size",
			record.Topic, err)
	}

	size := len(record.Key) + len(record.Value)
	return fmt.Errorf("producing a record of %d bytes with key %s to topic %s: %w",
		size, shortened(record.Key), record.Topic, err)
}

// shortened returns the beginning of a key, quoted.
func shortened(key []byte) string {
	const maxLength = 100
	if len(key) > maxLength {
		return fmt.Sprintf("%q and %d bytes more", key[:maxLength], len(key)-maxLength)
	}
	return fmt.Sprintf("%q", key)
}
