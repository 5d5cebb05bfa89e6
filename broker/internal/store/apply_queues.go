package store

import (
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
	"github.com/penstockio/penstock/broker/internal/store/snapshot"
)

func (a *applier) applyQueueRecord(f commitlog.Frame) error {
	r, err := decodeQueueRecord(f.Payload)
	if err != nil {
		return fmt.Errorf("applying the queue record at log position %d: %w", f.Position, err)
	}

	q := queue.ID(f.Queue)
	switch r.operation {
	case queueOpened:
		return a.openQueue(q, r.policy)
	case queueDropped:
		return a.dropQueue(q)
	case queueNextOffsetRaised:
		if c := a.change(q); c != nil && r.nextOffset > c.state.HighWatermark {
			c.state.HighWatermark = r.nextOffset
			c.isModified = true
		}
	}
	return nil
}

func (a *applier) openQueue(q queue.ID, p Policy) error {
	if c := a.change(q); c != nil {
		c.policy = p
		c.isModified = true
		a.store.queues.SetPolicy(q, p)
		return nil
	}

	if err := a.removeDroppedQueues(); err != nil { // one of them may have the same id
		return err
	}
	state := queue.State{MaxTime: -1, MaxTimeOffset: -1}
	a.store.queues.Put(q, state, p) // before the commit, which only changes queues that are in the table
	a.beginChange(q, state, p).isModified = true
	a.value = index.AppendEpochStart(a.value[:0], 0)
	return a.indexBatch().Set(index.EpochKey(uint32(q), 0), a.value)
}

// droppedQueues are queues with successive ids whose keys are still to be removed. The queues of a topic are dropped one
// after the other, so a few ranges of keys cover them all.
type droppedQueues struct {
	first       queue.ID
	count       uint32
	withBatches []queue.ID
}

func (a *applier) dropQueue(q queue.ID) error {
	c := a.change(q)
	if c == nil {
		return nil
	}
	c.isDropped = true
	delete(a.openTransactions, q)

	d := &a.dropped
	if isNext := d.count > 0 && uint64(q) == uint64(d.first)+uint64(d.count); !isNext {
		if err := a.removeDroppedQueues(); err != nil {
			return err
		}
		d.first = q
	}
	d.count++
	if c.state.Bytes > 0 {
		d.withBatches = append(d.withBatches, q)
	}
	return nil
}

func (a *applier) removeDroppedQueues() error {
	d := a.dropped
	if d.count == 0 {
		return nil
	}
	a.dropped = droppedQueues{}

	if err := a.store.usage.RemoveQueues(d.withBatches); err != nil {
		return err
	}
	for _, p := range []index.Prefix{
		index.PrefixHead, index.PrefixBatch, index.PrefixProducer, index.PrefixEpoch, index.PrefixAborted, index.PrefixOpen,
	} {
		from, _ := index.QueueRange(p, uint32(d.first))
		_, to := index.QueueRange(p, uint32(d.first)+d.count-1)
		if err := a.indexBatch().DeleteRange(from, to); err != nil {
			return err
		}
	}
	return nil
}

// applyLogStart deletes the records of a queue below an offset.
func (a *applier) applyLogStart(f commitlog.Frame) error {
	logStart, err := decodeLogStart(f.Payload)
	if err != nil {
		return fmt.Errorf("applying the log start at log position %d: %w", f.Position, err)
	}
	q := queue.ID(f.Queue)
	c := a.change(q)
	if c == nil || logStart <= c.state.LogStart || logStart > c.state.HighWatermark {
		return nil
	}

	// removeEntries only sees what is committed. A log start is an append group of its own, so what came before it can
	// be committed first.
	if c.isModified || c.addedBytes > 0 {
		a.noteApplied(f.Position)
		if err := a.commit(); err != nil {
			return err
		}
		a.frames++ // commit has begun a new count, and this frame belongs to it
		c = a.change(q)
	}

	if err := a.removeEntries(q, c, c.state.LogStart, logStart); err != nil {
		return err
	}
	c.state.LogStart = logStart
	c.isTrimmed = true
	if !c.state.HasAborts {
		return nil
	}
	return a.indexBatch().DeleteRange(index.AbortedKey(f.Queue, 0), index.AbortedKey(f.Queue, logStart))
}

func (a *applier) applyExpired(f commitlog.Frame) error {
	ids, err := decodeExpired(f.Payload)
	if err != nil {
		return fmt.Errorf("applying the expired producers at log position %d: %w", f.Position, err)
	}
	for _, id := range ids {
		a.producers[producerKey{queue.ID(f.Queue), id}] = queue.Producer{} // writeProducers deletes its key
	}
	return nil
}

// snapshotBegin is the beginning of a snapshot whose end frame has not come yet.
type snapshotBegin struct {
	id       uint64 // 0: there is none
	position int64  // the log position that the snapshot describes
}

// noteSnapshot remembers where the newest whole snapshot is. The state in it was applied before, record by record.
func (a *applier) noteSnapshot(f commitlog.Frame) error {
	switch f.Kind {
	case commitlog.KindSnapshotBegin:
		header, err := snapshot.DecodeHeader(f.Payload)
		if err != nil {
			return fmt.Errorf("at log position %d: %w", f.Position, err)
		}
		a.snapshotBegin = snapshotBegin{id: header.ID, position: header.Position}

	case commitlog.KindSnapshotEnd:
		end, err := snapshot.DecodeEnd(f.Payload)
		if err != nil {
			return fmt.Errorf("at log position %d: %w", f.Position, err)
		}
		if a.snapshotBegin.id == 0 || a.snapshotBegin.id != end.ID {
			return nil
		}
		position := a.snapshotBegin.position
		a.snapshotBegin = snapshotBegin{}
		a.checkpoint.Snapshot, a.checkpoint.SnapshotEnd, a.checkpoint.SnapshotBytes = position, f.Position, end.Size
		a.lastSnapshot.Store(&maintenance.SnapshotLocation{Position: position, End: f.Position, Size: end.Size})
	}
	return nil
}
