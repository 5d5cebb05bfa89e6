package bucketlog

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

var (
	// ErrDownloading means that a batch is not in the cache yet. Its download goes on.
	ErrDownloading = errors.New("the batch is being downloaded")

	// ErrUnavailable means that the object store does not deliver a batch now. It may later.
	ErrUnavailable = errors.New("tiered storage is unavailable")
)

const (
	// readTimeout bounds for how long Read waits for a download, and for room in the cache.
	readTimeout = time.Minute

	// maxLocatedBlocks bounds the directories that are kept in memory, at 32 bytes a block.
	maxLocatedBlocks = 1 << 18

	// A reader gets up to maxBlocksAhead blocks ahead of it, of the next maxPacksAhead packs.
	maxBlocksAhead = 8
	maxPacksAhead  = 64
)

// Reader reads the record batches of evicted segments. It is safe for concurrent use.
type Reader struct {
	dir    *datadir.Dir
	bucket bucket
	cache  *cache

	mu            sync.Mutex
	located       map[segmentID][]locatedPack
	locatedBlocks int64
}

func newReader(dir *datadir.Dir, b bucket, cacheBytes int64) *Reader {
	return &Reader{dir: dir, bucket: b, cache: newCache(b, cacheBytes), located: map[segmentID][]locatedPack{}}
}

func (r *Reader) close() { r.cache.close() }

// Read appends an evicted batch to dst, and also returns when it was appended to the log. The error is a
// *commitlog.CorruptError if its object is damaged or missing, and wraps commitlog.ErrGone if its segment was removed.
func (r *Reader) Read(ctx context.Context, dst []byte, q queue.ID, e *index.Entry) (b []byte, appendTime int64, err error) {
	for deadline := time.Now().Add(readTimeout); time.Now().Before(deadline); {
		changed := r.Changed()
		if b, appendTime, err = r.TryRead(dst, q, e); !errors.Is(err, ErrDownloading) {
			return b, appendTime, err
		}

		select {
		case <-changed:
		case <-time.After(failureLifetime): // blocks that nobody came for make room, too
		case <-ctx.Done():
			return nil, 0, ctx.Err()
		}
	}
	return nil, 0, fmt.Errorf("%w: a download has taken more than %v", ErrUnavailable, readTimeout)
}

// Changed returns a channel that is closed when a download ends, or another one can begin.
func (r *Reader) Changed() <-chan struct{} { return r.cache.changes() }

// TryRead is Read, but returns ErrDownloading instead of waiting.
func (r *Reader) TryRead(dst []byte, q queue.ID, e *index.Entry) (b []byte, appendTime int64, err error) {
	log := logOf(r.dir, e.Store)
	p, err := r.packOf(e.Store, e.Position)
	if err != nil {
		return nil, 0, err
	}
	damaged := func(reason string) error {
		if !log.IsEvicted(e.Position) {
			return commitlog.ErrGone
		}
		return &commitlog.CorruptError{File: r.bucket.url(p.object.name()), Position: e.Position, Reason: reason}
	}

	i := p.blockOf(uint32(q), e.Position)
	if i < 0 {
		return nil, 0, damaged("no block holds it")
	}
	key := blockKey{p.object, p.directory[i].offset}
	frame, err := r.cache.frame(key, p.directory[i].size, uint32(q), e.Position)
	switch {
	case errors.Is(err, ErrDownloading):
		return nil, 0, err
	case errors.Is(err, errDamaged):
		return nil, 0, damaged("the object is cut, missing or damaged; `penstock tier verify` names all such objects")
	case err != nil:
		return nil, 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}

	b, appendTime, err = log.OpenBatchFrame(frame.BatchFrame, e.Size)
	b = append(dst, b...)
	r.cache.release(frame, err)
	if err != nil {
		return nil, 0, damaged(err.Error() + "; `penstock tier verify` names all damaged objects")
	}

	if frame.ahead > 0 {
		r.readAhead(p, key.offset, uint32(q), frame.ahead)
	}
	return b, appendTime, nil
}

// packOf returns the pack with a position of an evicted segment.
func (r *Reader) packOf(store uint8, position int64) (locatedPack, error) {
	log := logOf(r.dir, store)
	s, exists := log.SegmentOf(position)
	if !exists || !log.IsEvicted(position) {
		return locatedPack{}, commitlog.ErrGone
	}

	packs, err := r.packsOf(segmentID{store, s.First})
	if err != nil {
		return locatedPack{}, err
	}
	return packs[sort.Search(len(packs)-1, func(i int) bool { return packs[i].to > position })], nil
}

func (r *Reader) packsOf(id segmentID) ([]locatedPack, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if packs, ok := r.located[id]; ok {
		return packs, nil
	}

	packs, err := locate(r.dir, id)
	if err != nil {
		return nil, err
	}
	for other, dropped := range r.located { // the order of the map makes the choice random
		if r.locatedBlocks < maxLocatedBlocks {
			break
		}
		r.locatedBlocks -= weightOf(dropped)
		delete(r.located, other)
	}
	r.located[id] = packs
	r.locatedBlocks += weightOf(packs)
	return packs, nil
}

// weightOf returns the memory of packs, in blocks.
func weightOf(packs []locatedPack) (blocks int64) {
	const ownWeight = 4
	for _, p := range packs {
		blocks += ownWeight + p.blocks
	}
	return blocks
}

// readAhead begins to download so many blocks of a queue as follow the one at an offset of a pack. What fails here fails
// again for the reader, should it get there.
func (r *Reader) readAhead(p locatedPack, offset int64, q uint32, count int) {
	bytesLeft, next := r.cache.limit/4, min(2*count, maxBlocksAhead)
	for range maxPacksAhead {
		for _, b := range p.blocksOf(q) {
			if b.offset <= offset {
				continue
			}
			count, bytesLeft = count-1, bytesLeft-b.size
			if !r.cache.prefetch(blockKey{p.object, b.offset}, b.size, next) || count == 0 || bytesLeft <= 0 {
				return
			}
		}

		var err error
		if p, err = r.packOf(p.segment.store, p.to); err != nil {
			return
		}
		offset = -1
	}
}

// Download returns all frames with record batches that the locator of an outline names.
func (r *Reader) Download(ctx context.Context, locator []byte) ([]byte, error) {
	p, err := decodeLocator(locator)
	if err != nil {
		return nil, err
	}
	frames := make([]byte, p.dataSize)
	return frames, r.bucket.readData(ctx, p.pack, frames)
}
