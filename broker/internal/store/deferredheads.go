package store

import (
	"context"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// An append changes three keys of the index: the batch's entry, the queue's head, and the queue's usage of the segment.
// With many queues, no two appends of a commit share one of them. So only the entry is written at once. The other two
// follow from the entries and are deferred. A start adds the entries that they do not count yet (loadQueues).
//
// It finds them by two rules:
//
//  1. A head counts exactly the entries below its next offset. Any other change of a queue writes its head at once.
//  2. The usage counts exactly the entries before index.Checkpoint.UsagePosition. It is written with every head, so the
//     entries that it lacks are among those that the heads lack.
//
// After Options.MaxDeferredEntries entries, the heads are written. That bounds the work of a start.

// headsAtOnce returns how many deferred heads one commit writes at most, since appends wait for it.
func (a *applier) headsAtOnce() int {
	const commitsForAll = 512
	return max(a.store.options.MaxDeferredEntries/commitsForAll, 1)
}

// deferredHeads tracks the heads that lack entries. The queue table says which they are: see State.IsHeadDeferred.
type deferredHeads struct {
	entries int        // how many were added since due was last filled
	due     []queue.ID // the next commits write their heads
}

// makeHeadsDue makes the next commits write all heads that are deferred now.
func (a *applier) makeHeadsDue() {
	a.deferred.entries = 0
	a.deferred.due = a.store.queues.Select(func(_ queue.ID, s *queue.State, _ *Policy) bool { return s.IsHeadDeferred })
}

// addDueHeads adds some of the heads that are due to the next commit.
func (a *applier) addDueHeads() {
	if len(a.deferred.due) == 0 && a.deferred.entries >= a.store.options.MaxDeferredEntries {
		a.makeHeadsDue()
	}

	n := min(len(a.deferred.due), a.headsAtOnce())
	for _, q := range a.deferred.due[:n] {
		if c := a.change(q); c != nil {
			c.isModified = true
		}
	}
	a.deferred.due = a.deferred.due[n:]
}

// isUsageDue reports whether the next commit has to write the usage of segments.
//
// The usage is never deferred beyond the end of a segment. So if a segment is lost, the index knows what lived in it.
func (a *applier) isUsageDue() bool {
	for _, c := range a.changes {
		if c.isModified || c.isDropped {
			return true
		}
	}
	segment, ok := a.store.dir.Log.SegmentOf(a.checkpoint.UsagePosition)
	return !ok || segment.End <= a.checkpoint.Position || a.store.usage.HasManyChanges()
}

// writeUsage adds the usage of segments to a batch that is about to be committed.
func (a *applier) writeUsage(b *index.Batch) error {
	a.checkpoint.UsagePosition = a.checkpoint.Position
	return a.store.usage.WriteTo(b)
}

// commitUsage writes the usage of segments, if any is deferred.
func (a *applier) commitUsage() error {
	if !a.store.usage.HasChanges() {
		return nil
	}
	if err := a.writeUsage(a.indexBatch()); err != nil {
		return err
	}
	return a.commit()
}

// commitHeads writes all deferred heads.
func (a *applier) commitHeads() error {
	for a.makeHeadsDue(); len(a.deferred.due) > 0; {
		if err := a.commit(); err != nil {
			return err
		}
	}
	return nil
}

// completeIndex returns the index at a moment when nothing is deferred. The caller closes it.
//
// Most heads are written first, in steps between which appends go on. Appends wait only for the heads that they have
// changed meanwhile.
func (a *applier) completeIndex(ctx context.Context) (*index.Snapshot, error) {
	steps := 0
	err := a.do(ctx, func() error {
		a.makeHeadsDue()
		steps = len(a.deferred.due) / a.headsAtOnce()
		return nil
	})
	for ; err == nil && steps > 0; steps-- {
		if blocked := a.store.health.indexBlocked.Load(); blocked != nil {
			return nil, blocked
		}
		err = a.do(ctx, a.commit)
	}
	if err != nil {
		return nil, err
	}

	var complete *index.Snapshot
	err = a.do(ctx, func() error {
		if err := a.commitHeads(); err != nil {
			return err
		}
		complete = a.store.batches.Index.Snapshot()
		return nil
	})
	return complete, err
}
