package tracing

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// maxPending is how many batches of a task may wait for their outcome. The span of an older one ends without it.
const maxPending = 1024

// outcome says how the span of a batch has ended.
type outcome string

const (
	durable    outcome = "durable"
	unknown    outcome = "unknown" // the task has stopped, or has too many pending batches
	aborted    outcome = "aborted"
	taskFailed outcome = "task_failed"
)

// outcomeOfTask returns the outcome of the batches that are pending when a task ends.
func outcomeOfTask(err error) outcome {
	if err != nil {
		return taskFailed
	}
	return unknown
}

// batch holds what the span for some records is made from.
type batch struct {
	topic string
	count int
	begun time.Time
	links links
	span  trace.Span // nil unless records need its context before its end

	id uint64 // of a source's batch

	// Of a sink's batch:
	partition               int32
	firstOffset, lastOffset int64
	failedCount             int
}

// task is what sources and sinks have in common.
type task struct {
	tracer     *Tracer
	operation  string
	kind       trace.SpanKind
	attributes []attribute.KeyValue // of all its spans

	mu      sync.Mutex
	pending []*batch // oldest first
}

func (t *Tracer) newTask(connector string, id int, operation string, kind trace.SpanKind) *task {
	return &task{tracer: t, operation: operation, kind: kind, attributes: []attribute.KeyValue{
		attribute.String("messaging.system", "kafka"),
		attribute.String("messaging.operation.name", operation),
		attribute.String("messaging.operation.type", operation),
		attribute.String("penstock.connector", connector),
		attribute.Int("penstock.task", id),
	}}
}

// addPending keeps a batch until its outcome is known.
func (t *task) addPending(b *batch) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if len(t.pending) == maxPending {
		t.endSpan(t.pending[0], unknown)
		t.pending[0], t.pending = nil, t.pending[1:]
	}
	t.pending = append(t.pending, b)
}

// end ends the spans of some pending batches.
func (t *task) end(o outcome, hasEnded func(*batch) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.pending = slices.DeleteFunc(t.pending, func(b *batch) bool {
		if !hasEnded(b) {
			return false
		}
		t.endSpan(b, o)
		return true
	})
}

func everyBatch(*batch) bool { return true }

// startSpan starts the span of a batch. The first sampled record is its parent, so the sampler keeps the span, and one
// trace leads from a producer to a sink.
func (t *task) startSpan(b *batch) trace.Span {
	ctx := context.Background()
	if len(b.links) > 0 {
		ctx = trace.ContextWithRemoteSpanContext(ctx, b.links[0].spanContext())
	}
	_, span := t.tracer.tracer.Start(ctx, t.operation+" "+b.topic, trace.WithSpanKind(t.kind), trace.WithTimestamp(b.begun))
	return span
}

func (t *task) endSpan(b *batch, o outcome) {
	span := b.span
	if span == nil || !span.IsRecording() && len(b.links) > 0 {
		span = t.startSpan(b)
	}
	if !span.IsRecording() {
		return
	}

	for _, link := range b.links {
		span.AddLink(trace.Link{SpanContext: link.spanContext()})
	}
	span.SetAttributes(t.attributes...)
	span.SetAttributes(
		attribute.String("messaging.destination.name", b.topic),
		attribute.Int("messaging.batch.message_count", b.count),
		attribute.String("penstock.outcome", string(o)),
	)
	if t.kind == trace.SpanKindConsumer {
		span.SetAttributes(
			attribute.String("messaging.destination.partition.id", strconv.Itoa(int(b.partition))),
			attribute.Int64("penstock.offset.first", b.firstOffset),
			attribute.Int64("penstock.offset.last", b.lastOffset),
			attribute.Int("penstock.failed_count", b.failedCount),
		)
	}

	if errorType := b.errorType(o); errorType != "" {
		span.SetAttributes(attribute.String("error.type", errorType))
		span.SetStatus(codes.Error, "")
	}
	span.End()
}

// errorType returns "" if nothing has failed.
func (b *batch) errorType(o outcome) string {
	switch {
	case o == aborted || o == taskFailed:
		return string(o)
	case b.failedCount > 0:
		return "record_failed"
	}
	return ""
}
