package store

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
)

// applier turns the frames of the log into index entries and the state of queues, in the order of the log.
//
// At a start it runs on the goroutine that replays the log, and from then on on its own goroutine, which takes sync
// batches from the log's writer. Both use the same code (invariant 4), except for the state of producers: while the
// store runs, the sequencer computes that, and at a start replay.go does.
//
// Changes are collected in an index batch. When that is committed, they become visible to readers.
type applier struct {
	store    *Store
	flusher  *indexFlusher
	position atomic.Int64 // the log position up to which the index holds everything

	// lastSnapshot is the place of the newest whole snapshot in the log, nil without one.
	lastSnapshot atomic.Pointer[maintenance.SnapshotLocation]

	// Work for the applier's own goroutine.
	synced chan *commitlog.SyncBatch
	tasks  chan applierTask
	done   chan struct{} // closed when the goroutine has ended

	// What the frames since the last commit have changed.
	batch      *index.Batch
	frames     int
	checkpoint index.Checkpoint
	queues     map[queue.ID]*queueChange
	changes    []*queueChange // the values of queues, which are much faster to walk than a map that was large once
	producers  map[producerKey]queue.Producer
	dropped    droppedQueues

	openTransactions map[queue.ID]queue.OpenSet // of queues that have one
	snapshotBegin    snapshotBegin
	deferred         deferredHeads
	isRebuilding     bool // no checkpoint is written yet, since the index is not complete

	// Memory that is used again.
	advances      []Advance
	advancedBytes []int64 // of each advance
	stableMoves   []stableMove
	spareChanges  []*queueChange
	key, value    []byte
}

// queueChange is the state of a queue as of the frames applied. The queue table gets it when the index has it
// (invariant 2).
type queueChange struct {
	id         queue.ID
	state      queue.State
	policy     Policy
	visibleEnd int64 // the high watermark that readers still see
	addedBytes int64 // of record batches; they alone do not make the queue modified, see deferredheads.go

	isModified bool // the state or the policy must be written
	isTrimmed  bool // the log start has moved
	isDropped  bool
}

func newApplier(s *Store) *applier {
	return &applier{
		store:            s,
		flusher:          newIndexFlusher(s),
		queues:           map[queue.ID]*queueChange{},
		producers:        map[producerKey]queue.Producer{},
		openTransactions: map[queue.ID]queue.OpenSet{},
	}
}

// continueFrom sets the checkpoint after which frames will be applied.
func (a *applier) continueFrom(c index.Checkpoint) {
	meta := &a.store.dir.Meta
	c.Format, c.LogUUID, c.History = index.Format, meta.LogUUID, meta.History
	c.Machines = map[index.Prefix]uint8{}
	for _, o := range a.store.machines.owners {
		c.Machines[o.prefix] = o.machine.Version()
	}
	a.checkpoint = c
	a.flusher.lastPosition = c.Position
	clear(a.openTransactions)
}

// indexBatch returns the batch that is not committed yet.
func (a *applier) indexBatch() *index.Batch {
	if a.batch == nil {
		a.batch = a.store.batches.Index.NewBatch()
	}
	return a.batch
}

// maxIndexBatchBytes is the size from which a start commits its index batch. One frame can make thousands of entries.
const maxIndexBatchBytes = 16 << 20

// isBatchFull reports whether a start should commit what it has applied.
func (a *applier) isBatchFull() bool {
	return a.frames >= maxIndexBatchItems || a.batch != nil && a.batch.Len() >= maxIndexBatchBytes
}

// change returns the state of a queue as of the frames applied, to be changed by the caller. It returns nil if there is
// no such queue.
func (a *applier) change(q queue.ID) *queueChange {
	if c := a.queues[q]; c != nil {
		if c.isDropped {
			return nil
		}
		return c
	}

	state, policy, ok := a.store.queues.Get(q)
	if !ok {
		return nil
	}
	return a.beginChange(q, state, policy)
}

func (a *applier) beginChange(q queue.ID, state queue.State, p Policy) *queueChange {
	c := a.queues[q] // that of a dropped queue with the same id
	if c == nil {
		if n := len(a.spareChanges); n > 0 {
			c = a.spareChanges[n-1]
			a.spareChanges = a.spareChanges[:n-1]
		} else {
			c = new(queueChange)
		}
		a.queues[q] = c
		a.changes = append(a.changes, c)
	}
	*c = queueChange{id: q, state: state, policy: p, visibleEnd: state.HighWatermark}
	return c
}

// applyFrame applies one frame. A record that does not fit the state, such as one for a queue that was dropped, changes
// nothing. An error means that a record can't be decoded or that the index can't be read or written.
func (a *applier) applyFrame(f commitlog.Frame) error {
	a.frames++
	a.checkpoint.Time = f.Time
	a.checkpoint.Closed = f.Kind == commitlog.KindClosed

	switch f.Kind {
	case commitlog.KindData:
		return a.applyRecordBatch(f)
	case commitlog.KindEpoch:
		a.checkpoint.Epoch = f.Epoch
		return nil
	case commitlog.KindQueue:
		return a.applyQueueRecord(f)
	case commitlog.KindLogStart:
		return a.applyLogStart(f)
	case commitlog.KindExpired:
		return a.applyExpired(f)
	case commitlog.KindSnapshotBegin, commitlog.KindSnapshotPart, commitlog.KindSnapshotEnd:
		return a.noteSnapshot(f)
	case commitlog.KindPad, commitlog.KindSynced, commitlog.KindClosed, commitlog.KindFooter:
		return nil
	}

	m := a.store.machines.byKind[f.Kind]
	if m == nil {
		if f.Kind.Skippable() {
			return nil
		}
		return fmt.Errorf("applying the log at %d: no machine is registered for frames of kind 0x%02x",
			f.Position, byte(f.Kind))
	}
	if err := m.Apply(f, a.indexBatch()); err != nil {
		return fmt.Errorf("applying the record of kind 0x%02x at log position %d: %w", byte(f.Kind), f.Position, err)
	}
	return nil
}

func (a *applier) applyRecordBatch(f commitlog.Frame) error {
	q, b := queue.ID(f.Queue), batch.Batch(f.Payload)
	c := a.change(q)
	if c == nil && f.Position < a.store.dir.Meta.AcceptedLossEnd {
		// No batch follows a drop, so a repair has taken out the record that opened the queue. Its topic sets the policy.
		if err := a.openQueue(q, Policy{RetentionMs: -1, RetentionBytes: -1}); err != nil {
			return err
		}
		c = a.change(q)
	}
	if c == nil {
		return nil // the queue was dropped
	}
	state := &c.state
	base, last := b.BaseOffset(), b.LastOffset()

	if epoch := b.LeaderEpoch(); epoch > state.Epoch {
		state.Epoch = epoch
		c.isModified = true
		a.value = index.AppendEpochStart(a.value[:0], base)
		if err := a.indexBatch().Set(index.EpochKey(uint32(q), epoch), a.value); err != nil {
			return err
		}
	}
	if b.MaxTime() > state.MaxTime {
		state.MaxTime, state.MaxTimeOffset = b.MaxTime(), last
	}
	state.HighWatermark = last + 1
	c.addedBytes += int64(len(b))
	a.deferred.entries++

	if b.Transactional() {
		hadAborts := state.HasAborts
		if err := a.applyTransactionalBatch(q, state, b); err != nil {
			return err
		}
		c.isModified = c.isModified || state.HasAborts != hadAborts
	}
	return a.addEntry(q, c, &index.Entry{
		Last:     last,
		Base:     base,
		Position: f.Position,
		Size:     len(b),
		Count:    b.Count(),
		MaxTime:  state.MaxTime,
	})
}

// addEntry makes the index name a batch.
func (a *applier) addEntry(q queue.ID, c *queueChange, e *index.Entry) error {
	c.state.Bytes += int64(e.Size)
	if err := a.store.usage.Add(q, e); err != nil {
		return err
	}
	a.value = index.AppendEntry(a.value[:0], e)
	a.key = index.AppendBatchKey(a.key[:0], uint32(q), e.Last)
	return a.indexBatch().Set(a.key, a.value)
}

// maxSingleDeletes is up to how many entries are deleted one by one. After each deletion of a range, Pebble sorts all
// that are in its memtable for the next reader. So these must be rare, even if a million queues are trimmed.
const maxSingleDeletes = 256

// removeEntries makes the index forget the batches of a queue whose last offset is at least first and below end. It
// does not see entries that were added since the last commit.
func (a *applier) removeEntries(q queue.ID, c *queueChange, first, end int64) error {
	from, to := index.BatchKey(uint32(q), first), index.BatchKey(uint32(q), end)
	it, err := a.store.batches.Index.Iter(from, to)
	if err != nil {
		return err
	}
	removed := 0
	for ok := it.First(); ok; ok = it.Next() {
		_, last := index.BatchLast(it.Key())
		e, err := index.DecodeEntry(last, it.Value())
		if err == nil {
			err = a.store.usage.Remove(q, &e)
		}
		if removed++; err == nil && removed <= maxSingleDeletes {
			err = a.indexBatch().Delete(it.Key())
		}
		if err != nil {
			return errors.Join(err, it.Close())
		}
		c.state.Bytes -= int64(e.Size)
	}
	if err := it.Close(); err != nil {
		return err
	}

	c.isModified = true
	if removed <= maxSingleDeletes {
		return nil
	}
	return a.indexBatch().DeleteRange(from, to)
}

// noteApplied notes that everything up to a log position was applied. The position has to be the end of an
// append group.
func (a *applier) noteApplied(position int64) { a.checkpoint.Position = position }

// commit makes what was applied visible: first the index has it, then the queues' ends move, then readers are woken
// (invariant 2).
func (a *applier) commit() error {
	b := a.indexBatch()
	if err := a.removeDroppedQueues(); err != nil {
		return err
	}
	a.addDueHeads()
	if err := a.writeQueues(b); err != nil {
		return err
	}
	if err := a.writeProducers(b); err != nil {
		return err
	}
	if a.isUsageDue() {
		if err := a.writeUsage(b); err != nil {
			return err
		}
	}
	a.store.usage.Publish()
	if !a.isRebuilding {
		a.value = index.AppendCheckpoint(a.value[:0], &a.checkpoint)
		if err := b.Set(index.CheckpointKey(), a.value); err != nil {
			return err
		}
	}

	a.batch, a.frames = nil, 0
	if err := a.store.batches.Index.Commit(b); err != nil {
		return err
	}
	a.position.Store(a.checkpoint.Position)
	a.publish()
	return a.flusher.committed(a.checkpoint.Position)
}

func (a *applier) writeQueues(b *index.Batch) error {
	for _, c := range a.changes {
		if c.isDropped || !c.isModified {
			continue
		}
		head := encodeHead(&c.state, c.policy)
		a.value = index.AppendHead(a.value[:0], &head)
		if err := b.Set(index.HeadKey(uint32(c.id)), a.value); err != nil {
			return err
		}
	}
	return nil
}

func (a *applier) writeProducers(b *index.Batch) error {
	for k, producer := range a.producers {
		if c := a.queues[k.queue]; c != nil && c.isDropped {
			continue
		}
		if !producer.Known { // it has expired
			if err := b.Delete(index.ProducerKey(uint32(k.queue), k.id)); err != nil {
				return err
			}
			continue
		}
		a.value = producer.AppendTo(a.value[:0])
		if err := b.Set(index.ProducerKey(uint32(k.queue), k.id), a.value); err != nil {
			return err
		}
	}
	return nil
}

// publish moves the ends of queues, and wakes readers.
func (a *applier) publish() {
	a.advances, a.advancedBytes, a.stableMoves = a.advances[:0], a.advancedBytes[:0], a.stableMoves[:0]

	waiters := a.store.waiters
	waiters.mu.Lock() // a reader that begins to wait sees each end either before or after, and counts no byte twice
	for _, c := range a.changes {
		q := c.id
		delete(a.queues, q)
		switch {
		case c.isDropped:
			a.store.queues.Remove(q)
			waiters.wakeAll(q)
		case c.isModified || c.addedBytes > 0:
			a.publishQueue(q, c)
			if c.isTrimmed {
				waiters.wakeAll(q)
			}
		}
		a.spareChanges = append(a.spareChanges, c)
	}
	a.changes = a.changes[:0]
	waiters.countAdvances(a.advances, a.advancedBytes)
	waiters.countStable(a.store.batches, a.stableMoves)
	waiters.mu.Unlock()

	clear(a.producers)
	if len(a.advances) > 0 {
		a.store.watchers.notify(a.advances)
	}
}

func (a *applier) publishQueue(q queue.ID, c *queueChange) {
	oldStable, newStable := a.store.queues.Advance(q, a.openTransactions[q].First(), func(state *queue.State) {
		next := max(state.NextOffset, c.state.HighWatermark) // the sequencer may have given more
		state.LogStart, state.HighWatermark, state.NextOffset = c.state.LogStart, c.state.HighWatermark, next
		state.Bytes, state.MaxTime, state.MaxTimeOffset = c.state.Bytes, c.state.MaxTime, c.state.MaxTimeOffset
		state.HasAborts, state.CompactedTo, state.Epoch = c.state.HasAborts, c.state.CompactedTo, c.state.Epoch
		state.IsHeadDeferred = !c.isModified
	})
	if newStable > oldStable {
		a.stableMoves = append(a.stableMoves, stableMove{q, oldStable, newStable})
	}
	if c.state.HighWatermark > c.visibleEnd {
		a.advances = append(a.advances, Advance{Queue: q, From: c.visibleEnd, To: c.state.HighWatermark})
		a.advancedBytes = append(a.advancedBytes, c.addedBytes)
	}
}
