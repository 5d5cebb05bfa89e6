package source

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
)

// Barriers waits until the task has reached the end of the log, and then sends the definition of each table. It does so
// after the task has connected, and on request. A request may be for some tables only.
type Barriers struct {
	outbox *outbox.Outbox
	jobs   jobQueue
	state  *taskState

	streams    *Streams
	structures *Structures
	documents  *joined.Set
	statuses   *StatusTable

	number    int64                // the highest barrier that had been requested when the end was found
	isReached func() (bool, error) // nil if the present stream has not looked for the end

	// These are not stored, since a task that connects describes all tables.
	topics                 []string // that the outstanding requests have named
	askedForAll, sentToAll int64    // the last barriers for all tables
}

// Request schedules a barrier, which follows all changes that are in the log now. It is for the tables of some topics, or
// without topics for all. A barrier for some tables never stands in for one that all need, even if its number is higher.
func (b *Barriers) Request(number int64, topics ...string) {
	b.state.AskedBarrier = max(b.state.AskedBarrier, number)
	if len(topics) == 0 {
		b.askedForAll = max(b.askedForAll, number)
		return
	}

	b.topics = append(b.topics, topics...)
	slices.Sort(b.topics)
	b.topics = slices.Compact(b.topics)
}

// isOwedToAll reports whether all tables have yet to be described.
func (b *Barriers) isOwedToAll() bool { return !b.state.isCaughtUp || b.askedForAll > b.sentToAll }

func (b *Barriers) forgetEnd() { b.isReached = nil }

// step describes the tables once the stream has caught up with a barrier, or with the task's start.
func (b *Barriers) step(ctx context.Context, log Log) (err error) {
	if !b.isOwedToAll() && b.state.AskedBarrier <= b.state.Barrier {
		return nil
	}

	if b.isReached == nil {
		b.number = max(b.state.AskedBarrier, b.askedForAll)
		b.structures.checkSoon()
		if b.isReached, err = log.FindEnd(); err != nil {
			return err
		}
	}
	if isReached, err := b.isReached(); !isReached || err != nil {
		return err
	}

	if !b.jobs.isEmpty() {
		return nil
	}
	if areReached, err := b.structures.step(log); !areReached || err != nil {
		return err
	}

	isForAll := b.isOwedToAll()
	b.isReached = nil
	b.state.isCaughtUp, b.state.HasBegun, b.state.Barrier = true, true, max(b.state.Barrier, b.number)
	b.statuses.endReplacement()

	if slices.ContainsFunc(b.documents.All(), func(d *joined.Document) bool { return d.Root == nil }) {
		b.documents.Refresh()
	}

	for _, stream := range b.streams.sorted() {
		if _, isNamed := slices.BinarySearch(b.topics, stream.route.Topic); isNamed || isForAll {
			b.streams.describeLater(stream)
		}
	}
	if isForAll {
		b.sentToAll = b.state.Barrier
	}
	if b.state.AskedBarrier <= b.state.Barrier {
		b.topics = nil
	}

	b.documents.HoldBarrier(b.state.Barrier)
	if err := b.streams.describeChanged(ctx); err != nil {
		return err
	}

	b.statuses.Publish()
	return b.outbox.Flush(ctx)
}

// barrierOf returns the last barrier that all records of a stream so far satisfy.
func (t *taskState) barrierOf(s *tableStream) int64 {
	if s.awaitsPoll() {
		return min(max(s.polled.barrier, 1), t.Barrier)
	}
	if s.document == nil {
		return t.Barrier
	}
	return min(max(s.document.Barrier(), 1), t.Barrier) // 0 would mean that the source reports no barriers
}
