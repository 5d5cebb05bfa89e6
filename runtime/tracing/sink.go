package tracing

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Sink makes the spans of a sink task. It is safe for concurrent use.
type Sink struct{ *task }

// Sink returns the tracing of a sink task.
func (t *Tracer) Sink(connector string, id int, group string) *Sink {
	if t == nil {
		return nil
	}

	task := t.newTask(connector, id, "process", trace.SpanKindConsumer)
	task.attributes = append(task.attributes, attribute.String("messaging.consumer.group.name", group))
	return &Sink{task}
}

// Read begins the span for some records of one partition.
func (s *Sink) Read(records []*kgo.Record) {
	if s == nil || len(records) == 0 {
		return
	}

	b := &batch{
		topic:       strings.Clone(records[0].Topic), // it may point into a fetch
		count:       len(records),
		begun:       time.Now(),
		partition:   records[0].Partition,
		firstOffset: records[0].Offset,
		lastOffset:  records[len(records)-1].Offset,
	}
	for _, r := range records {
		if value, exists := findParent(r); exists {
			b.links.add(value)
		}
	}
	s.addPending(b)
}

// Failed counts a record that could not be converted or written.
func (s *Sink) Failed(topic string, partition int32, offset int64) {
	if s == nil {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.pending {
		if b.firstOffset <= offset && offset <= b.lastOffset && b.partition == partition && b.topic == topic {
			b.failedCount++
		}
	}
}

// Durable ends the spans of the records below some offsets.
func (s *Sink) Durable(offsets connectapi.Offsets) {
	if s != nil {
		s.end(durable, func(b *batch) bool {
			return b.lastOffset < offsets[connectapi.TopicPartition{Topic: b.topic, Partition: b.partition}]
		})
	}
}

// Committed ends the spans of the records below committed offsets. Records that were dropped never become durable.
func (s *Sink) Committed(offsets map[connectapi.TopicPartition]kgo.EpochOffset) {
	if s != nil {
		s.end(durable, func(b *batch) bool {
			return b.lastOffset < offsets[connectapi.TopicPartition{Topic: b.topic, Partition: b.partition}].Offset
		})
	}
}

// Close ends the spans that are left. err is the task's.
func (s *Sink) Close(err error) {
	if s != nil {
		s.end(outcomeOfTask(err), everyBatch)
	}
}
