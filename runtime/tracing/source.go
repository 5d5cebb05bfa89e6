package tracing

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/trace"
)

// maxTopics is how many topics of one batch of a source get a span.
const maxTopics = 64

// Source makes the spans of a source task. Acknowledged may be called from any goroutine, the other methods only from
// the one that produces records.
type Source struct {
	*task
	open []*openBatch // a part of the plugin's current batch for each topic
}

type openBatch struct {
	batch
	header []byte // for records without a context; nil if the span is not sampled, or not started yet
}

// Source returns the tracing of a source task.
func (t *Tracer) Source(connector string, id int) *Source {
	if t == nil {
		return nil
	}

	kind := trace.SpanKindClient
	if t.addsContexts {
		kind = trace.SpanKindProducer // the conventions keep this kind for spans whose context records carry
	}
	return &Source{task: t.newTask(connector, id, "send", kind)}
}

// Add adds a record to the current batch. It may add a header to the record.
func (s *Source) Add(r *kgo.Record) {
	if s != nil {
		s.add(r)
	}
}

func (s *Source) add(r *kgo.Record) {
	b := s.batchOf(r.Topic)
	if b == nil {
		return
	}

	b.count++
	if value, exists := findParent(r); exists {
		b.links.add(value)
		return
	}
	if !s.tracer.addsContexts {
		return
	}

	if b.span == nil {
		if b.span = s.startSpan(&b.batch); b.span.SpanContext().IsSampled() {
			b.header = formatParent(b.span.SpanContext())
		}
	}
	if b.header != nil {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: parentHeader, Value: b.header})
	}
}

// batchOf returns nil if the current batch has too many topics.
func (s *Source) batchOf(topic string) *openBatch {
	for i := len(s.open) - 1; i >= 0; i-- {
		if s.open[i].topic == topic {
			return s.open[i]
		}
	}
	if len(s.open) == maxTopics {
		return nil
	}

	b := &openBatch{batch: batch{topic: strings.Clone(topic), begun: time.Now()}}
	s.open = append(s.open, b)
	return b
}

// Submitted is called when all records of the plugin's batch with an id were added.
func (s *Source) Submitted(id uint64) {
	if s == nil {
		return
	}

	for _, b := range s.open {
		b.id = id
		s.addPending(&b.batch)
	}
	s.open = nil
}

// Acknowledged ends the spans of all batches up to one.
func (s *Source) Acknowledged(lastID uint64) {
	if s != nil {
		s.end(durable, func(b *batch) bool { return b.id <= lastID })
	}
}

// Aborted ends all spans, because their transaction is aborted.
func (s *Source) Aborted() { s.endAll(aborted) }

// Close ends the spans that are left. err is the task's.
func (s *Source) Close(err error) { s.endAll(outcomeOfTask(err)) }

func (s *Source) endAll(o outcome) {
	if s != nil {
		s.Submitted(0)
		s.end(o, everyBatch)
	}
}
