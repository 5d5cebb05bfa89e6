package bucketlog

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
)

const (
	maxDownloads    = 16
	maxSpareBuffers = 3
	maxPrefetches   = 12 // no block is downloaded ahead while so many downloads run

	// A block stays for the reader that has asked for it, even if that has gone away meanwhile, as a fetch does when its
	// time is up. After claimLifetime without a use, any block may go.
	claimLifetime = 5 * time.Second

	// failureLifetime is for how long readers get the error of a download, before it is tried again.
	failureLifetime = time.Second
)

type blockKey struct {
	object objectID
	offset int64
}

// blockState says how much a block in the cache is worth. Blocks are dropped in this order.
type blockState int

const (
	blockSpent       blockState = iota // read to its end, failed, or not used for long
	blockPrefetched                    // nobody has asked for it yet
	blockInUse                         // a reader is in the middle of it
	blockAwaited                       // a reader has asked for it, and not come back yet; it is not dropped
	blockDownloading                   // it is not dropped
)

// cachedBlock is a block that is downloaded, or being downloaded.
type cachedBlock struct {
	key    blockKey
	charge int64 // what it counts for the limit

	state     blockState // what it is, or will be after its download
	isDone    bool
	touchedAt time.Time
	ahead     int   // how many blocks its reader should get ahead
	reader    int64 // the queue that was last read from it, -1 before the first read

	err    error
	users  int // readers that are copying from data
	data   []byte
	frames []uint32 // the offsets of the frames in data
}

func (b *cachedBlock) stateAt(now time.Time) blockState {
	switch {
	case !b.isDone:
		return blockDownloading
	case b.err != nil || now.Sub(b.touchedAt) > claimLifetime:
		return blockSpent
	}
	return b.state
}

// cache downloads blocks, once for all who ask, and keeps them. It is apart from the memory of the log's end and from the
// page cache, so readers of old data take nothing from readers of new data.
type cache struct {
	bucket bucket
	limit  int64

	ctx       context.Context // of the downloads, which outlive the requests that begin them
	cancel    context.CancelFunc
	downloads sync.WaitGroup

	mu      sync.Mutex
	blocks  map[blockKey]*cachedBlock
	bytes   int64
	spare   [][]byte // buffers of dropped blocks. New ones would cost as much as the download itself
	running int
	changed chan struct{} // nil while nobody waits
}

func newCache(b bucket, limit int64) *cache {
	ctx, cancel := context.WithCancel(context.Background())
	return &cache{bucket: b, limit: limit, ctx: ctx, cancel: cancel, blocks: map[blockKey]*cachedBlock{}}
}

func (c *cache) close() {
	c.mu.Lock()
	c.cancel()
	c.announceChange()
	c.mu.Unlock()
	c.downloads.Wait()
}

func (c *cache) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

func (c *cache) changes() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	return c.changed
}

func (c *cache) announceChange() {
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// cachedFrame is an unchecked frame in the cache. It is valid until it is released.
type cachedFrame struct {
	commitlog.BatchFrame
	block *cachedBlock
	ahead int // how many of the queue's next blocks the reader should prefetch now
}

// frame returns a frame of a block. If the block is not there, it begins its download as soon as there is room, and
// returns ErrDownloading.
func (c *cache) frame(key blockKey, size int64, q uint32, position int64) (f cachedFrame, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.ctx.Err(); err != nil {
		return f, err
	}

	now := time.Now()
	b := c.blocks[key]
	if b != nil && b.err != nil && now.Sub(b.touchedAt) > failureLifetime {
		c.drop(b)
		b = nil
	}
	switch {
	case b == nil:
		if c.running < maxDownloads && c.makeRoom(size, blockInUse) {
			c.download(key, size, blockAwaited, 1)
		}
		return f, ErrDownloading
	case !b.isDone:
		b.state = blockAwaited
		return f, ErrDownloading
	case b.err != nil:
		return f, b.err
	}

	i, isFound := b.find(q, position)
	if !isFound { // a header is damaged, perhaps only on its way
		c.drop(b)
		return f, errDamaged
	}
	f.BatchFrame, _ = commitlog.NextBatchFrame(b.data[b.frames[i]:])
	f.block = b
	b.users++

	if b.reader != int64(q) {
		f.ahead = b.ahead
	}
	if b.state == blockAwaited {
		c.announceChange()
	}
	b.state, b.reader, b.touchedAt = blockInUse, int64(q), now
	if i == len(b.frames)-1 {
		b.state, f.ahead = blockSpent, b.ahead // there may be room now that was missing before
	}
	return f, nil
}

// release ends the use of a frame. If it is damaged, its block is dropped, since that may have happened on its way.
func (c *cache) release(f cachedFrame, damage error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	f.block.users--
	if damage != nil && c.blocks[f.block.key] == f.block {
		c.drop(f.block)
	}
}

func (b *cachedBlock) find(q uint32, position int64) (int, bool) {
	return slices.BinarySearchFunc(b.frames, position, func(offset uint32, position int64) int {
		f, _ := commitlog.NextBatchFrame(b.data[offset:])
		return cmp.Or(cmp.Compare(f.Queue, q), cmp.Compare(f.Position, position))
	})
}

// prefetch begins to download a block, if that takes nothing from a reader. It reports whether the block is on its way, or
// there. ahead is how far its reader should get ahead.
func (c *cache) prefetch(key blockKey, size int64, ahead int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	if b := c.blocks[key]; b != nil {
		b.ahead = max(b.ahead, ahead)
		return true
	}
	if c.ctx.Err() != nil || c.running >= maxPrefetches || !c.makeRoom(size, blockSpent) {
		return false
	}
	c.download(key, size, blockPrefetched, ahead)
	return true
}

// chargeFor returns what a block counts for the limit. Small ones count more, which bounds their number.
func chargeFor(size int64) int64 { return max(size, sharedBlockBytes) }

// takeBuffer returns a buffer for a block. A spare one may be up to half as large again.
func (c *cache) takeBuffer(size int64) []byte {
	i := slices.IndexFunc(c.spare, func(b []byte) bool { return size <= int64(cap(b)) && int64(cap(b)) <= size+size/2 })
	if i < 0 {
		return nil
	}
	buffer := c.spare[i]
	c.spare = slices.Delete(c.spare, i, i+1)
	return buffer[:size]
}

// makeRoom drops blocks, of a state up to highest, until there is room for one of a size. It reports whether there is. An
// empty cache takes a block of any size.
func (c *cache) makeRoom(size int64, highest blockState) bool {
	now := time.Now()
	for c.bytes > 0 && c.bytes+chargeFor(size) > c.limit {
		var least *cachedBlock
		leastState := highest
		for _, b := range c.blocks {
			state := b.stateAt(now)
			if state < leastState || state == leastState && (least == nil || b.touchedAt.Before(least.touchedAt)) {
				least, leastState = b, state
			}
		}
		if least == nil {
			return false
		}
		c.drop(least)
	}
	return true
}

func (c *cache) drop(b *cachedBlock) {
	delete(c.blocks, b.key)
	c.bytes -= b.charge

	if b.users == 0 && cap(b.data) <= maxBlockBytes+maxBlockBytes/8 {
		c.spare = append(c.spare, b.data)
		c.spare = slices.Delete(c.spare, 0, max(len(c.spare)-maxSpareBuffers, 0))
	}
}

// download adds a block, and fills it in the background.
func (c *cache) download(key blockKey, size int64, state blockState, ahead int) {
	data := c.takeBuffer(size)
	b := &cachedBlock{key: key, charge: chargeFor(max(size, int64(cap(data)))), state: state, ahead: ahead, reader: -1}
	c.blocks[key] = b
	c.bytes += b.charge
	c.running++

	c.downloads.Go(func() {
		if data == nil {
			data = make([]byte, size, size+size/16) // so that it suits the next block, which may be a little larger
		}
		err := c.bucket.readAt(c.ctx, key.object.name(), data, key.offset)
		if err != nil && !errors.Is(err, errDamaged) { // object stores drop a request now and then
			err = c.bucket.readAt(c.ctx, key.object.name(), data, key.offset)
		}

		var frames []uint32
		if err == nil {
			frames = offsetsOfFrames(data)
		}

		c.mu.Lock()
		defer c.mu.Unlock()
		b.isDone, b.touchedAt, b.err, b.data, b.frames = true, time.Now(), err, data, frames
		if err != nil && b.state == blockPrefetched { // its reader gets an attempt of its own
			c.drop(b)
		}
		c.running--
		c.announceChange()
	})
}

func offsetsOfFrames(data []byte) (offsets []uint32) {
	for offset := 0; ; {
		f, ok := commitlog.NextBatchFrame(data[offset:])
		if !ok {
			return offsets
		}
		offsets = append(offsets, uint32(offset))
		offset += len(f.Bytes)
	}
}
