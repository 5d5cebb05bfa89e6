package batches

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

const (
	// maxOlderBlocks bounds how many blocks of older segments stay in memory after they are written.
	maxOlderBlocks = 1 << 10
	// maxChangedBlocks is how many blocks should be written at once, at most: appends wait meanwhile.
	maxChangedBlocks = 1 << 12
)

// block is one key of the index: what some queues with successive ids use of a segment.
type block struct {
	blockKey
	usages    []index.SegmentUsage // in the order of their queues
	isChanged bool                 // since it was written to the index
}

type blockKey struct {
	segment    Segment
	firstQueue queue.ID
}

// find returns where the usage of a queue is or would be.
func (b *block) find(q queue.ID) (i int, isFound bool) {
	for i < len(b.usages) && b.usages[i].Queue < uint32(q) {
		i++
	}
	return i, i < len(b.usages) && b.usages[i].Queue == uint32(q)
}

// blockCache has the blocks that are not written yet, and some others.
//
// It keeps all blocks that it has seen of the newest segment of the main log, about 40 bytes for each queue in it.
// So appends need not read the index.
type blockCache struct {
	reader *Reader

	newest       Segment
	ofNewest     map[queue.ID]*block
	hasAllNewest bool // the index has no other blocks of that segment
	older        map[blockKey]*block
	changed      []*block

	key, value []byte // buffers
}

func newBlockCache(r *Reader) blockCache {
	return blockCache{reader: r, newest: Segment{First: -1}, older: map[blockKey]*block{}}
}

// beginSegment makes another segment the newest. isEmpty says that the index has no blocks of it.
func (c *blockCache) beginSegment(s Segment, isEmpty bool) {
	for _, b := range c.ofNewest {
		if b.isChanged {
			c.older[b.blockKey] = b
		}
	}

	c.newest, c.hasAllNewest = s, isEmpty
	c.ofNewest = make(map[queue.ID]*block, len(c.ofNewest)) // it is likely to get as many
	for key, b := range c.older {
		if key.segment == s { // batches were removed from it before any was added
			c.ofNewest[key.firstQueue] = b
			delete(c.older, key)
		}
	}
}

// get returns the block that has a queue's usage of a segment.
func (c *blockCache) get(s Segment, q queue.ID) (*block, error) {
	key, isOfNewest := blockKey{s, q - q%index.QueuesPerSegmentKey}, s == c.newest
	var b *block
	if isOfNewest {
		b = c.ofNewest[key.firstQueue]
	} else {
		b = c.older[key]
	}
	if b != nil {
		return b, nil
	}

	b = &block{blockKey: key}
	if !isOfNewest || !c.hasAllNewest {
		if err := b.read(c.reader.Index); err != nil {
			return nil, fmt.Errorf("reading what queue %d keeps in the segment at %d: %w", q, s.First, err)
		}
	}
	if isOfNewest {
		c.ofNewest[key.firstQueue] = b
	} else {
		c.older[key] = b
	}
	return b, nil
}

func (b *block) read(db *index.DB) error {
	value, err := db.Get(index.SegmentKey(b.segment.Store, b.segment.First, uint32(b.firstQueue)))
	if errors.Is(err, index.ErrNotFound) {
		return nil
	}
	if err == nil {
		b.usages, err = index.DecodeSegmentUsages(uint32(b.firstQueue), value)
	}
	return err
}

// change returns the usage of a queue, to be changed by the caller before the next call.
func (c *blockCache) change(b *block, q queue.ID) *index.SegmentUsage {
	if !b.isChanged {
		b.isChanged = true
		c.changed = append(c.changed, b)
	}

	i, isFound := b.find(q)
	if !isFound {
		b.usages = slices.Insert(b.usages, i, index.SegmentUsage{Queue: uint32(q)})
	}
	return &b.usages[i]
}

// writeTo puts the changed blocks into a batch that is about to be committed.
func (c *blockCache) writeTo(batch *index.Batch) (err error) {
	slices.SortFunc(c.changed, func(a, b *block) int { // Pebble inserts keys faster in their order
		return cmp.Or(cmp.Compare(a.segment.First, b.segment.First), cmp.Compare(a.firstQueue, b.firstQueue))
	})
	for _, b := range c.changed {
		b.isChanged = false
		b.usages = slices.DeleteFunc(b.usages, func(u index.SegmentUsage) bool { return u.Bytes <= 0 })

		c.key = index.AppendSegmentKey(c.key[:0], b.segment.Store, b.segment.First, uint32(b.firstQueue))
		if len(b.usages) == 0 {
			err = batch.Delete(c.key)
		} else {
			c.value = index.AppendSegmentUsages(c.value[:0], b.usages)
			err = batch.Set(c.key, c.value)
		}
		if err != nil {
			return err
		}
	}

	clear(c.changed)
	c.changed = c.changed[:0]
	if len(c.older) > maxOlderBlocks {
		c.older = map[blockKey]*block{}
	}
	return nil
}

// forget drops the blocks of a segment that is about to be deleted.
func (c *blockCache) forget(s Segment) {
	maps.DeleteFunc(c.older, func(key blockKey, _ *block) bool { return key.segment == s })
	if s == c.newest {
		clear(c.ofNewest)
	}
}
