package maintenance

import (
	"context"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
)

// repeatRemovals writes a relocation that removes again what the relocations in a cold segment have removed. It is
// called before the segment is deleted. Otherwise a rebuild of the index would bring removed batches back from the main
// log, and dropped markers from the newest snapshot.
func (r *relocator) repeatRemovals(ctx context.Context, s commitlog.Segment) error {
	removals := r.begin(commitlog.ForData)
	err := r.Dir.ColdLog.ReplayTo(s.First, s.End, func(f commitlog.Frame, _ bool, _ int64) error {
		if f.Kind != commitlog.KindRelocation {
			return ctx.Err()
		}
		old, err := relocation.DecodeBegin(f.Payload)
		if err != nil {
			return err
		}
		return r.repeatRemovalsOf(ctx, old, removals)
	})
	if err != nil {
		return err
	}

	removals.next.Replaced = relocation.Union(removals.next.Replaced)
	removals.next.CompactedTo = highestOfEachQueue(removals.next.CompactedTo)
	return removals.flush(ctx)
}

func (r *relocator) repeatRemovalsOf(ctx context.Context, old *relocation.Relocation, removals *pendingChanges) error {
	last := r.Live.LastSnapshot()
	isInSnapshot := last != nil && old.AsOf < last.Position
	if !isInSnapshot {
		removals.next.AsOf = max(removals.next.AsOf, old.AsOf)
		removals.next.CompactedTo = append(removals.next.CompactedTo, old.CompactedTo...)
	}

	if old.AsOf < r.Dir.Log.First() {
		return nil // the main log holds nothing of it any more
	}
	removals.next.AsOf = max(removals.next.AsOf, old.AsOf)
	removals.next.DroppedMarkers = append(removals.next.DroppedMarkers, old.DroppedMarkers...)
	for _, x := range old.Replaced {
		if err := r.addEmptyRanges(x, removals); err != nil {
			return err
		}
		if err := removals.flushIfLarge(ctx); err != nil {
			return err
		}
	}
	return nil
}

// addEmptyRanges adds the parts of a range of offsets in which nothing lives.
func (r *relocator) addEmptyRanges(x relocation.OffsetRange, removals *pendingChanges) error {
	state, _, ok := r.Queues.Get(x.Queue)
	if !ok || x.Last < state.LogStart {
		return nil
	}

	add := func(first, last int64) {
		if first <= last {
			empty := relocation.OffsetRange{Queue: x.Queue, First: first, Last: last}
			removals.next.Replaced = append(removals.next.Replaced, empty)
		}
	}
	next := x.First
	for e, err := range r.Batches.Entries(x.Queue, x.First, x.Last) {
		if err != nil {
			return err
		}
		add(next, e.Base-1)
		next = e.Last + 1
	}
	add(next, x.Last)
	return nil
}

// flushIfLarge writes what was gathered if it has too many ranges for one relocation, even after ranges that touch were
// joined.
func (c *pendingChanges) flushIfLarge(ctx context.Context) error {
	if len(c.next.Replaced) < maxRelocationRanges {
		return nil
	}
	c.next.Replaced = relocation.Union(c.next.Replaced)
	if len(c.next.Replaced) < maxRelocationRanges/2 {
		return nil
	}

	asOf := c.next.AsOf
	err := c.flush(ctx)
	c.next.AsOf = asOf
	return err
}

func highestOfEachQueue(offsets []relocation.QueueOffset) []relocation.QueueOffset {
	highest := map[queue.ID]int64{}
	for _, x := range offsets {
		highest[x.Queue] = max(highest[x.Queue], x.Offset)
	}

	var list []relocation.QueueOffset
	for q, offset := range highest {
		list = append(list, relocation.QueueOffset{Queue: q, Offset: offset})
	}
	return list
}
