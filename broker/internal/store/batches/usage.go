package batches

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// Segment names a segment of the main or the cold log by its first position.
type Segment struct {
	Store uint8 // index.StoreMain or index.StoreCold
	First int64
}

// Usage counts the live batches of each log segment: those that the index names. A segment without any can be deleted.
//
// What each queue has in a segment is in the index, so that counting goes on after a restart. Changes stay in
// memory until WriteTo is called, and EachQueue does not see them before. Live and EachQueue are safe for concurrent
// use. All other methods are for the one goroutine that writes the index.
type Usage struct {
	reader *Reader

	mu   sync.Mutex
	live map[Segment]int64 // bytes, as of what is committed to the index

	// Changes since the last Publish: by how many bytes, and in which segments batches were added.
	growth map[Segment]int64
	added  map[Segment]bool

	blocks blockCache

	lastSegment    Segment // the segment that was last looked up, and where it ends
	lastSegmentEnd int64
}

// NewUsage returns the usage of an empty index. Call Load for another one.
func NewUsage(r *Reader) *Usage {
	return &Usage{
		reader: r,
		live:   map[Segment]int64{},
		growth: map[Segment]int64{},
		added:  map[Segment]bool{},
		blocks: newBlockCache(r),
	}
}

// Load counts what the index holds. All changes must have been written.
func (u *Usage) Load() error {
	u.mu.Lock()
	clear(u.live)
	u.mu.Unlock()
	u.blocks = newBlockCache(u.reader)
	u.lastSegment, u.lastSegmentEnd = Segment{}, 0

	it, err := u.reader.Index.Iter(index.PrefixRange(index.PrefixSegment))
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		segment, usages, err := decodeUsages(it)
		if err != nil {
			return errors.Join(err, it.Close())
		}
		for _, usage := range usages {
			u.growth[segment] += usage.Bytes
		}
	}
	u.Publish()
	return errors.Join(it.Error(), it.Close())
}

func decodeUsages(it *index.Iterator) (Segment, []index.SegmentUsage, error) {
	store, first, firstQueue, err := index.SegmentOf(it.Key())
	if err != nil {
		return Segment{}, nil, err
	}
	usages, err := index.DecodeSegmentUsages(firstQueue, it.Value())
	return Segment{store, first}, usages, err
}

// Live returns how many bytes of batches live in each segment that is not empty.
func (u *Usage) Live() map[Segment]int64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return maps.Clone(u.live)
}

// Publish makes Live count the changes so far.
func (u *Usage) Publish() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for s, bytes := range u.growth {
		if u.live[s] += bytes; u.live[s] == 0 {
			delete(u.live, s)
		}
	}
	clear(u.growth)
	clear(u.added)
}

// EachQueue calls f for each queue that has live batches in a segment, as long as f returns true.
func (u *Usage) EachQueue(s Segment, f func(queue.ID, index.SegmentUsage) bool) error {
	it, err := u.reader.Index.Iter(index.SegmentRange(s.Store, s.First))
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		_, usages, err := decodeUsages(it)
		if err != nil {
			return errors.Join(err, it.Close())
		}
		for _, usage := range usages {
			if !f(queue.ID(usage.Queue), usage) {
				return it.Close()
			}
		}
	}
	return errors.Join(it.Error(), it.Close())
}

// Of returns what a queue has in a segment, as far as EachQueue sees it. It is safe for concurrent use.
func (u *Usage) Of(s Segment, q queue.ID) (index.SegmentUsage, error) {
	b := &block{blockKey: blockKey{s, q - q%index.QueuesPerSegmentKey}}
	if err := b.read(u.reader.Index); err != nil {
		return index.SegmentUsage{}, err
	}
	if i, isFound := b.find(q); isFound {
		return b.usages[i], nil
	}
	return index.SegmentUsage{}, nil
}

// Add counts a batch that the index names from now on.
func (u *Usage) Add(q queue.ID, e *index.Entry) error {
	segment, err := u.segmentOf(e)
	if err != nil {
		return err
	}
	if segment.Store == index.StoreMain && segment.First > u.blocks.newest.First {
		u.blocks.beginSegment(segment, u.Live()[segment] == 0)
	}
	b, err := u.blocks.get(segment, q)
	if err != nil {
		return err
	}

	usage := u.blocks.change(b, q)
	if usage.Bytes == 0 {
		usage.First, usage.Last = e.Base, e.Last
	}
	usage.First = min(usage.First, e.Base)
	usage.Last = max(usage.Last, e.Last)
	u.count(segment, usage, 1, int64(e.Size))
	u.added[segment] = true
	return nil
}

func (u *Usage) count(segment Segment, usage *index.SegmentUsage, batches, bytes int64) {
	usage.Batches += batches
	usage.Bytes += bytes
	u.growth[segment] += bytes
}

// Remove stops counting a batch that the index no longer names.
func (u *Usage) Remove(q queue.ID, e *index.Entry) error {
	segment, err := u.segmentOf(e)
	if errors.Is(err, commitlog.ErrGone) {
		return nil // while an index is built again, it may name batches whose segment is deleted already
	}
	if err != nil {
		return err
	}
	b, err := u.blocks.get(segment, q)
	if err != nil {
		return err
	}

	u.count(segment, u.blocks.change(b, q), -1, -int64(e.Size))
	return nil
}

// RemoveQueues stops counting all batches of some queues.
func (u *Usage) RemoveQueues(queues []queue.ID) error {
	live := slices.Collect(maps.Keys(u.Live()))
	added := slices.Collect(maps.Keys(u.added)) // the index does not have their entries yet
	it := u.reader.Iterator()
	defer it.CloseQuietly()

	for _, q := range queues {
		segments, err := u.segmentsOfQueue(&it, q, live)
		if err != nil {
			return err
		}
		for _, segment := range slices.Concat(segments, added) {
			b, err := u.blocks.get(segment, q)
			if err != nil {
				return err
			}
			if i, isFound := b.find(q); isFound && b.usages[i].Bytes > 0 {
				usage := u.blocks.change(b, q)
				u.count(segment, usage, -usage.Batches, -usage.Bytes)
			}
		}
	}
	return nil
}

// segmentsOfQueue returns the segments that a queue's entries name. If the queue has many entries, it is cheaper to
// try each live segment, and it returns those.
func (u *Usage) segmentsOfQueue(it *Iterator, q queue.ID, live []Segment) (segments []Segment, err error) {
	const entriesPerLookup = 8 // so many are read in the time of looking up one key

	left := entriesPerLookup * len(live)
	ok, err := it.Seek(q, 0)
	for ; ok && err == nil; ok, err = it.Next() {
		segment, err := u.segmentOf(&it.Entry)
		if left--; left < 0 || errors.Is(err, commitlog.ErrGone) {
			return live, nil
		}
		segments = append(segments, segment)
	}
	return slices.Compact(segments), err
}

// segmentOf returns the segment that holds a batch.
func (u *Usage) segmentOf(e *index.Entry) (Segment, error) {
	last := u.lastSegment
	if last.Store == e.Store && last.First <= e.Position && e.Position < u.lastSegmentEnd {
		return last, nil
	}

	found, ok := u.reader.LogOf(e.Store).SegmentOf(e.Position)
	if !ok {
		return Segment{}, fmt.Errorf("position %d of store %d: %w", e.Position, e.Store, commitlog.ErrGone)
	}
	u.lastSegment, u.lastSegmentEnd = Segment{e.Store, found.First}, found.End
	return u.lastSegment, nil
}

// HasChanges reports whether there is something for WriteTo.
func (u *Usage) HasChanges() bool { return len(u.blocks.changed) > 0 }

// HasManyChanges reports whether it is time to call WriteTo.
func (u *Usage) HasManyChanges() bool { return len(u.blocks.changed) >= maxChangedBlocks }

// WriteTo puts what has changed into a batch that is about to be committed.
func (u *Usage) WriteTo(b *index.Batch) error { return u.blocks.writeTo(b) }

// Forget removes the keys of a segment that is about to be deleted.
func (u *Usage) Forget(s Segment, b *index.Batch) error {
	u.blocks.forget(s)
	return b.DeleteRange(index.SegmentRange(s.Store, s.First))
}
