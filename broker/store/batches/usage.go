package batches

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/index"
	"github.com/penstockio/penstock/broker/queue"
)

// Segment names a segment of the main or the cold log by its first position.
type Segment struct {
	Store uint8 // index.StoreMain or index.StoreCold
	First int64
}

// Usage counts the live batches of each log segment: those that the index names. A segment without any can be deleted.
//
// What each queue has in a segment is a key of the index, so that counting goes on after a restart. Changes stay in
// memory until WriteTo is called, and EachQueue does not see them before. Live and EachQueue are safe for concurrent
// use. All other methods are for the one goroutine that writes the index.
type Usage struct {
	reader *Reader

	mu   sync.Mutex
	live map[Segment]int64 // bytes, as of what is committed to the index

	// Changes since the last Publish: by how many bytes, and in which segments batches were added.
	growth map[Segment]int64
	added  map[Segment]bool

	queues  map[queueInSegment]*queueUsage // a cache of keys, and what is not written yet
	changed []*queueUsage                  // those that are not written yet

	// inNewest has all queues that can have a key for the newest segment of the main log, which saves looking for the
	// keys of the others. It is nil if the segment had keys before Load.
	newest   Segment
	inNewest map[queue.ID]struct{}

	lastSegment    Segment // the segment that was last looked up, and where it ends
	lastSegmentEnd int64

	key, value []byte // buffers
}

// queueInSegment has no padding between its fields, so that maps hash it in one step.
type queueInSegment struct {
	first int64
	queue queue.ID
	store uint32
}

func keyOf(s Segment, q queue.ID) queueInSegment { return queueInSegment{s.First, q, uint32(s.Store)} }

func (k queueInSegment) segment() Segment { return Segment{uint8(k.store), k.first} }

// queueUsage counts the live batches of a queue in a segment.
type queueUsage struct {
	index.SegmentUsage
	key       queueInSegment
	isChanged bool // since it was written to the index
}

const (
	// maxCachedUsages bounds how many keys are kept in memory after they are written.
	maxCachedUsages = 1 << 12
	// maxChangedUsages is how many keys should be written at once, at most: appends wait meanwhile.
	maxChangedUsages = 1 << 13
)

// NewUsage returns the usage of an empty index. Call Load for another one.
func NewUsage(r *Reader) *Usage {
	return &Usage{
		reader: r,
		live:   map[Segment]int64{},
		growth: map[Segment]int64{},
		added:  map[Segment]bool{},
		queues: map[queueInSegment]*queueUsage{},
		newest: Segment{First: -1},
	}
}

// Load counts what the index holds. All changes must have been written.
func (u *Usage) Load() error {
	u.mu.Lock()
	clear(u.live)
	u.mu.Unlock()
	clear(u.queues)
	u.newest, u.inNewest = Segment{First: -1}, nil
	u.lastSegment, u.lastSegmentEnd = Segment{}, 0

	it, err := u.reader.Index.Iter(index.PrefixRange(index.PrefixSegment))
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		segment, _, usage, err := decodeUsage(it)
		if err != nil {
			return errors.Join(err, it.Close())
		}
		u.growth[segment] += usage.Bytes
	}
	u.Publish()
	return errors.Join(it.Error(), it.Close())
}

func decodeUsage(it *index.Iterator) (Segment, queue.ID, index.SegmentUsage, error) {
	store, first, q, err := index.SegmentOf(it.Key())
	if err != nil {
		return Segment{}, 0, index.SegmentUsage{}, err
	}
	usage, err := index.DecodeSegmentUsage(it.Value())
	return Segment{store, first}, queue.ID(q), usage, err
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
		_, q, usage, err := decodeUsage(it)
		if err != nil {
			return errors.Join(err, it.Close())
		}
		if !f(q, usage) {
			break
		}
	}
	return errors.Join(it.Error(), it.Close())
}

// Add counts a batch that the index names from now on.
func (u *Usage) Add(q queue.ID, e *index.Entry) error {
	segment, err := u.segmentOf(e)
	if err != nil {
		return err
	}
	usage, err := u.get(keyOf(segment, q))
	if err != nil {
		return err
	}

	if usage.Bytes == 0 {
		usage.First, usage.Last = e.Base, e.Last
	}
	usage.First = min(usage.First, e.Base)
	usage.Last = max(usage.Last, e.Last)
	u.count(usage, 1, int64(e.Size))
	u.added[segment] = true
	return nil
}

func (u *Usage) count(usage *queueUsage, batches, bytes int64) {
	usage.Batches += batches
	usage.Bytes += bytes
	u.growth[usage.key.segment()] += bytes
	if !usage.isChanged {
		usage.isChanged = true
		u.changed = append(u.changed, usage)
	}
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
	usage, err := u.get(keyOf(segment, q))
	if err != nil {
		return err
	}

	u.count(usage, -1, -int64(e.Size))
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
			usage, err := u.get(keyOf(segment, q))
			if err != nil {
				return err
			}
			if usage.Bytes > 0 {
				u.count(usage, -usage.Batches, -usage.Bytes)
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

func (u *Usage) get(k queueInSegment) (*queueUsage, error) {
	if usage := u.queues[k]; usage != nil {
		return usage, nil
	}

	usage := &queueUsage{key: k}
	if u.isNew(k) {
		u.queues[k] = usage
		return usage, nil
	}

	value, err := u.reader.Index.Get(index.SegmentKey(uint8(k.store), k.first, uint32(k.queue)))
	if err == nil {
		usage.SegmentUsage, err = index.DecodeSegmentUsage(value)
	}
	if err != nil && !errors.Is(err, index.ErrNotFound) {
		return nil, fmt.Errorf("reading what queue %d keeps in the segment at %d: %w", k.queue, k.first, err)
	}
	u.queues[k] = usage
	return usage, nil
}

// isNew reports whether the index surely has no key for a queue in a segment. From now on it may have one.
func (u *Usage) isNew(k queueInSegment) bool {
	segment := k.segment()
	if segment.Store == index.StoreMain && segment.First > u.newest.First {
		queues := len(u.inNewest) // it is likely to get as many as the one before
		u.newest, u.inNewest = segment, nil
		if u.Live()[segment] == 0 {
			u.inNewest = make(map[queue.ID]struct{}, queues)
		}
	}
	if segment != u.newest || u.inNewest == nil {
		return false
	}

	known := len(u.inNewest)
	u.inNewest[k.queue] = struct{}{}
	return len(u.inNewest) > known
}

// HasChanges reports whether there is something for WriteTo.
func (u *Usage) HasChanges() bool { return len(u.changed) > 0 }

// HasManyChanges reports whether it is time to call WriteTo.
func (u *Usage) HasManyChanges() bool { return len(u.changed) >= maxChangedUsages }

// WriteTo puts what has changed into a batch that is about to be committed.
func (u *Usage) WriteTo(b *index.Batch) error {
	slices.SortFunc(u.changed, func(a, b *queueUsage) int { // Pebble inserts keys faster in their order
		return cmp.Or(cmp.Compare(a.key.first, b.key.first), cmp.Compare(a.key.queue, b.key.queue))
	})
	for _, usage := range u.changed {
		usage.isChanged = false
		k := usage.key

		u.key = index.AppendSegmentKey(u.key[:0], uint8(k.store), k.first, uint32(k.queue))
		if usage.Bytes <= 0 {
			delete(u.queues, k)
			if err := b.Delete(u.key); err != nil {
				return err
			}
			continue
		}
		u.value = index.AppendSegmentUsage(u.value[:0], &usage.SegmentUsage)
		if err := b.Set(u.key, u.value); err != nil {
			return err
		}
	}

	clear(u.changed)
	u.changed = u.changed[:0]
	if len(u.queues) > maxCachedUsages {
		clear(u.queues)
	}
	return nil
}

// Forget removes the keys of a segment that is about to be deleted.
func (u *Usage) Forget(s Segment, b *index.Batch) error {
	for k := range u.queues {
		if k.segment() == s {
			delete(u.queues, k)
		}
	}
	return b.DeleteRange(index.SegmentRange(s.Store, s.First))
}
