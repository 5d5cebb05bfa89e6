package maintenance

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
)

// relocator appends relocations to the cold log.
type relocator struct {
	*common
	end commitlog.Recovery // where the cold log ended at the start

	isOpen    bool        // for writing
	hasFailed atomic.Bool // the last relocation could not be written, and the next one can't be either
}

// openColdLog opens the cold log for writing, the first time that something is relocated.
func (r *relocator) openColdLog() error {
	if r.isOpen {
		return nil
	}

	meta := &r.Dir.Meta
	epoch := commitlog.EpochRecord{
		Epoch:   meta.Epoch,
		Node:    meta.NodeUUID,
		Reason:  commitlog.ReasonStart,
		History: meta.History,
	}
	err := r.Dir.ColdLog.Start(r.end, epoch, commitlog.Hooks{
		Written: func(*commitlog.SyncBatch) {},
		Synced: func(b *commitlog.SyncBatch) {
			r.Dir.ColdLog.Release(b)
			notify(b, nil)
		},
		Failed: notify,
	})
	r.hasFailed.Store(err != nil)
	if err != nil {
		return fmt.Errorf("opening the cold log in %s for writing: %w", r.Dir.ColdLogPath(), err)
	}
	r.isOpen = true
	return nil
}

// notify passes the outcome of a sync batch of the cold log to the relocation that waits for it.
func notify(b *commitlog.SyncBatch, err error) {
	if done, ok := b.Tag.(chan error); ok {
		done <- err
	}
}

// health returns why the cold log can't be written, nil if it can or if nothing was relocated yet.
func (r *relocator) health() error {
	if !r.hasFailed.Load() {
		return nil
	}
	if err := r.Dir.ColdLog.Health(); err != nil {
		return fmt.Errorf("the cold log cannot be written, so nothing is compacted and no log segment emptied: %w", err)
	}
	return nil
}

// pendingRelocation is a relocation that is not written yet.
type pendingRelocation struct {
	relocation.Relocation
	moved []movedBatch // its batches; they have no position in the cold log yet
	bytes int64        // that it will take there, roughly
}

// movedBatch is a batch that is to be written into the cold log.
type movedBatch struct {
	batch batch.Batch
	ref   commitlog.Ref
	entry index.Entry // as it is to be in the index, except for the log and the position
}

// append writes a relocation into the cold log, makes it durable, and only then lets the index name the copies.
func (r *relocator) append(ctx context.Context, p *pendingRelocation, purpose commitlog.Purpose) error {
	if err := r.openColdLog(); err != nil {
		return err
	}
	if p.AsOf == 0 { // only repeated removals have one already: that of the relocations which they repeat
		p.AsOf = r.Live.AppliedPosition()
	}
	if len(p.moved) == 0 {
		purpose = commitlog.ForFreeing // it only removes batches
	}

	size, err := r.write(p, purpose)
	r.hasFailed.Store(err != nil && !errors.Is(err, commitlog.ErrTooLarge)) // smaller ones can still be written
	if err != nil {
		return fmt.Errorf("writing %d bytes to the cold log: %w", size, err)
	}
	r.metrics.copiedBytes.Add(float64(size))
	return r.Live.ApplyRelocation(ctx, &p.Relocation)
}

// write appends one group of frames to the cold log and waits until it is durable. It returns the size of the group.
func (r *relocator) write(p *pendingRelocation, purpose commitlog.Purpose) (size int64, err error) {
	size = commitlog.FrameSize(len(p.EncodeBegin()))
	for i := range p.moved {
		size += commitlog.FrameSize(commitlog.RelocatedBatchSize(len(p.moved[i].batch)))
	}
	size += commitlog.FrameSize(len(relocation.EncodeCommit(0, len(p.moved))))

	log := r.Dir.ColdLog
	if err := log.BeginAs(purpose, size, true); err != nil {
		return size, err
	}
	p.Start = uint64(log.Position())
	log.Put(commitlog.KindRelocation, 0, p.EncodeBegin(), true)
	var payload []byte
	for i := range p.moved {
		m := &p.moved[i]
		relocated := commitlog.RelocatedBatch{Refs: []commitlog.Ref{m.ref}, Batch: m.batch}
		payload = commitlog.AppendRelocatedBatch(payload[:0], &relocated)
		placed := log.Put(commitlog.KindRelocatedBatch, m.ref.Queue, payload, true)
		m.batch = nil // the log has a copy

		m.entry.Store, m.entry.Position = index.StoreCold, placed.Position
		p.Batches = append(p.Batches, relocation.Batch{Queue: queue.ID(m.ref.Queue), Entry: m.entry})
	}
	log.Put(commitlog.KindRelocationCommit, 0, relocation.EncodeCommit(p.Start, len(p.moved)), false)
	p.End = log.Position()

	done := make(chan error, 1)
	log.Current().Tag = done
	log.Seal()
	log.End()
	return size, <-done
}

// How much one relocation holds at most. A single batch may be larger.
const (
	maxRelocationBytes   = 8 << 20
	maxRelocationRanges  = 4096
	maxRelocationBatches = 1 << 16

	rangeBytes = 32 // of a replaced range in its begin record, at most
)

// pendingChanges gathers what is to be replaced, of many queues, and writes it as relocations of bounded size. The last
// one is written by flush.
type pendingChanges struct {
	relocator *relocator
	purpose   commitlog.Purpose
	next      pendingRelocation
}

func (r *relocator) begin(purpose commitlog.Purpose) *pendingChanges {
	return &pendingChanges{relocator: r, purpose: purpose}
}

// flush writes what was gathered.
func (c *pendingChanges) flush(ctx context.Context) error {
	next := c.next
	c.next = pendingRelocation{}
	if len(next.Replaced) == 0 && len(next.CompactedTo) == 0 && len(next.DroppedMarkers) == 0 {
		return nil
	}
	return c.relocator.append(ctx, &next, c.purpose)
}

// replace puts b in the place of the batch that an index entry names. b may be the same batch, which is only moved
// then, or nil, which removes the batch.
func (c *pendingChanges) replace(ctx context.Context, q queue.ID, e *index.Entry, b batch.Batch) error {
	appended, err := c.relocator.appendTime(q, e)
	if err != nil {
		return err
	}

	size := int64(rangeBytes)
	if b != nil {
		size += commitlog.FrameSize(commitlog.RelocatedBatchSize(len(b)))
	}
	limit := min(maxRelocationBytes, c.relocator.Dir.ColdLog.MaxGroup()/2)
	if c.next.bytes+size > limit && len(c.next.Replaced) > 0 {
		if err := c.flush(ctx); err != nil {
			return err
		}
	}

	c.next.bytes += size
	c.addRange(relocation.OffsetRange{Queue: q, First: e.Base, Last: e.Last})
	if b != nil {
		entry := *e
		entry.Size, entry.Count = len(b), b.Count()
		ref := commitlog.Ref{Queue: uint32(q), Base: e.Base, MaxTime: e.MaxTime, Time: appended}
		c.next.moved = append(c.next.moved, movedBatch{batch: b, ref: ref, entry: entry})
	}
	if len(c.next.Replaced) >= maxRelocationRanges || len(c.next.moved) >= maxRelocationBatches {
		return c.flush(ctx)
	}
	return nil
}

// addRange adds a range of offsets that are replaced. It extends the last range if the two touch.
func (c *pendingChanges) addRange(x relocation.OffsetRange) {
	if n := len(c.next.Replaced); n > 0 {
		last := &c.next.Replaced[n-1]
		if last.Queue == x.Queue && last.Last+1 == x.First {
			last.Last = x.Last
			return
		}
	}
	c.next.Replaced = append(c.next.Replaced, x)
}

// dropMarker notes that the marker of a transaction is no longer needed. If the transaction was aborted, the index
// forgets it.
func (c *pendingChanges) dropMarker(q queue.ID, offset int64) {
	c.next.DroppedMarkers = append(c.next.DroppedMarkers, relocation.QueueOffset{Queue: q, Offset: offset})
}

// compactedTo notes that compaction has been through everything of a queue below an offset.
func (c *pendingChanges) compactedTo(q queue.ID, offset int64) {
	c.next.CompactedTo = append(c.next.CompactedTo, relocation.QueueOffset{Queue: q, Offset: offset})
}

// emptySegment moves all live batches of a segment to the end of the cold log.
func (r *relocator) emptySegment(ctx context.Context, s batches.Segment) error {
	return r.moveQueues(ctx, s, func(queue.ID) bool { return true })
}

// moveQueues moves the batches that some queues have in a segment to the end of the cold log.
func (r *relocator) moveQueues(ctx context.Context, s batches.Segment, isWanted func(queue.ID) bool) error {
	var inSegment []relocation.OffsetRange
	err := r.Usage.EachQueue(s, func(q queue.ID, u index.SegmentUsage) bool {
		if isWanted(q) {
			inSegment = append(inSegment, relocation.OffsetRange{Queue: q, First: u.First, Last: u.Last})
		}
		return true
	})
	if err != nil {
		return err
	}

	segment, ok := r.Batches.LogOf(s.Store).SegmentOf(s.First)
	if !ok {
		return nil
	}
	changes := r.begin(commitlog.ForSnapshots) // it frees more space than it takes
	for _, x := range inSegment {
		for e, err := range r.Batches.Entries(x.Queue, x.First, x.Last) {
			if err != nil {
				return err
			}
			isInSegment := e.Store == s.Store && segment.First <= e.Position && e.Position < segment.End
			if !isInSegment {
				continue
			}
			if err := r.move(ctx, changes, x.Queue, e); err != nil {
				return err
			}
		}
	}
	return changes.flush(ctx)
}

// move replaces a batch by a copy of itself. One that can't be read stays where it is, and with it its segment.
func (r *relocator) move(ctx context.Context, c *pendingChanges, q queue.ID, e *index.Entry) error {
	if err := r.limiter.wait(ctx, e.Size); err != nil { // for the writing; readBatch waits for the reading
		return err
	}
	b, err := r.readBatch(ctx, nil, q, e)
	if err != nil || len(b) == 0 {
		return err
	}
	return c.replace(ctx, q, e, b)
}
