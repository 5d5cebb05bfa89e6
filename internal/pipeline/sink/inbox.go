package sink

import (
	"bytes"
	"context"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/sink/wave"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Most records only add rows to a buffer. The others may call the target, to open a table or to take a step of its load. If the
// target allows concurrent calls, such a record waits in the inbox until its batch ends, and so do the later ones of its topic. All
// tables then take theirs in one wave. The inbox is empty whenever offsets are committed.

// inboxesPerBatch bounds the inbox, as a part of Traits.BatchBytes.
const inboxesPerBatch = 4

// inbox has the records that wait for the next wave.
type inbox struct {
	byTopic map[string][]queuedRecord
	bytes   int
}

// receive passes a record to its table, now or with the next wave.
func (d *dispatcher) receive(ctx context.Context, origin connectapi.Origin, r *streamformat.Record) error {
	if d.inbox.bytes > d.traits.BatchBytes/inboxesPerBatch || followsRename(origin, r) {
		if err := d.emptyInbox(ctx); err != nil || d.task.IsStoppedAt(origin) {
			return err
		}
	}

	t, waiting := d.topics[origin.Topic], d.inbox.byTopic[origin.Topic]
	hasRows := r.Kind == streamformat.Changes || r.Kind == streamformat.Block
	needsNoCall := t != nil && (t.isIgnored || t.replica != nil && hasRows)
	if !d.calls.isConcurrent() || len(waiting) == 0 && (needsNoCall || followsRename(origin, r)) {
		return d.accept(ctx, origin, r)
	}

	// The record's data is in the worker's memory, which may be reused before the wave begins.
	r.Data = bytes.Clone(r.Data)
	d.inbox.byTopic[origin.Topic] = append(waiting, queuedRecord{Record: r, origin: origin})
	d.inbox.bytes += len(r.Data) + queuedOverhead
	return nil
}

// emptyInbox passes all records that wait. It only returns errors of the connection, after which the rest go on waiting.
func (d *dispatcher) emptyInbox(ctx context.Context) error {
	if d.inbox.bytes == 0 {
		return nil
	}

	waiting := d.inbox.byTopic
	err := wave.Run(d.calls.waves, d.calls.width(), slices.Sorted(maps.Keys(waiting)), func(topic string) error {
		for _, r := range waiting[topic] {
			// The table has failed or is postponed, so the worker passes this record and the later ones again.
			if d.task.IsStoppedAt(r.origin) {
				break
			}
			if err := d.accept(ctx, r.origin, r.Record); err != nil {
				return err
			}
			waiting[topic] = waiting[topic][1:]
		}
		delete(waiting, topic)
		return nil
	})
	if err != nil {
		return err
	}

	d.inbox.bytes = 0
	return d.makeRoom(ctx)
}

// BeginBatch does nothing.
func (*dispatcher) BeginBatch(context.Context, *connectapi.Records) error { return nil }

// EndBatch empties the inbox. After an error it is called again.
func (d *dispatcher) EndBatch(ctx context.Context, err error) error {
	if err != nil {
		return err
	}
	return d.emptyInbox(ctx)
}
