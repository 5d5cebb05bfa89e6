package cdc

import (
	"context"
	"iter"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

// ChunkBytes is the size that the chunks of a consistent snapshot should have.
const ChunkBytes = 8 << 20

const (
	blockBytes     = 128 << 10      // of the rows that are passed between goroutines at once
	readAheadBytes = 2 * ChunkBytes // of one chunk, when several are read at a time
)

// ChunkPlan is what ReadChunks has to do. C describes a chunk.
type ChunkPlan[C any] struct {
	// Chunks yields the chunks in their order.
	Chunks iter.Seq[C]

	// Readers read one chunk at a time each, such as over one connection. They must return when ctx ends.
	Readers []func(ctx context.Context, chunk C, each func(*Row) error) error

	// OnRow and OnEnd are called by one goroutine. A row is valid during the call.
	OnRow func(chunk C, row *Row) error
	OnEnd func(chunk C) error
}

// ReadChunks reads chunks in parallel, but passes their rows on as if they were read one after the other. So the
// progress of a snapshot is a single bound. It stops at the first error in that order.
func ReadChunks[C any](ctx context.Context, plan ChunkPlan[C]) error {
	group, ctx := errgroup.WithContext(ctx)
	unread := make(chan *chunkPipe[C])
	ordered := make(chan *chunkPipe[C], len(plan.Readers))

	group.Go(func() error {
		defer close(unread)
		defer close(ordered)

		for chunk := range plan.Chunks {
			pipe := newChunkPipe(chunk, len(plan.Readers))
			for _, queue := range []chan *chunkPipe[C]{unread, ordered} {
				select {
				case queue <- pipe:
				case <-ctx.Done():
					return ctx.Err()
				}
			}
		}
		return nil
	})

	for _, read := range plan.Readers {
		group.Go(func() error {
			for pipe := range unread {
				if pipe.fill(ctx, read); pipe.err != nil {
					break // drain returns the error when it is this chunk's turn
				}
			}
			return nil
		})
	}

	group.Go(func() error {
		for pipe := range ordered {
			if err := pipe.drain(plan.OnRow); err != nil {
				return err
			}
			if err := plan.OnEnd(pipe.chunk); err != nil {
				return err
			}
		}
		return nil
	})
	return group.Wait()
}

// chunkPipe carries the rows of a chunk from its reader to the goroutine that passes them on.
type chunkPipe[C any] struct {
	chunk    C
	blocks   chan *block // closed at the end of the chunk
	err      error       // of the reader; set before blocks is closed
	capacity int64       // in bytes
	room     *semaphore.Weighted
}

// block holds rows, one after the other.
type block struct {
	rows int
	data []byte
	ends []int // the Ends of all rows
}

var freeBlocks = sync.Pool{New: func() any { return &block{} }}

// size returns about how much memory the rows take. It also grows with rows that have no columns.
func (b *block) size() int64 {
	const intBytes = 8
	return int64(len(b.data) + intBytes*len(b.ends) + b.rows)
}

func newChunkPipe[C any](chunk C, readers int) *chunkPipe[C] {
	capacity := int64(readAheadBytes)
	if readers == 1 {
		capacity = 8 * blockBytes
	}

	return &chunkPipe[C]{
		chunk:    chunk,
		blocks:   make(chan *block, capacity/blockBytes+1), // as many as there is room for
		capacity: capacity,
		room:     semaphore.NewWeighted(capacity),
	}
}

func (p *chunkPipe[C]) fill(ctx context.Context, read func(context.Context, C, func(*Row) error) error) {
	defer close(p.blocks)

	b := freeBlocks.Get().(*block)
	p.err = read(ctx, p.chunk, func(row *Row) error {
		b.rows++
		b.data, b.ends = append(b.data, row.Data...), append(b.ends, row.Ends...)
		if b.size() < blockBytes {
			return nil
		}

		full := b
		b = freeBlocks.Get().(*block)
		return p.send(ctx, full)
	})

	if p.err == nil && b.rows > 0 {
		p.err = p.send(ctx, b)
	}
}

func (p *chunkPipe[C]) send(ctx context.Context, b *block) error {
	if err := p.room.Acquire(ctx, min(b.size(), p.capacity)); err != nil {
		return err
	}

	p.blocks <- b
	return nil
}

func (p *chunkPipe[C]) drain(onRow func(C, *Row) error) error {
	var row Row
	for b := range p.blocks {
		columns, data := len(b.ends)/b.rows, b.data
		for i := range b.rows {
			if columns > 0 {
				row.Ends = b.ends[i*columns : (i+1)*columns]
				size := row.Ends[columns-1]
				row.Data, data = data[:size], data[size:]
			}
			if err := onRow(p.chunk, &row); err != nil {
				return err
			}
		}

		p.room.Release(min(b.size(), p.capacity))
		if cap(b.data) <= 2*blockBytes {
			b.rows, b.data, b.ends = 0, b.data[:0], b.ends[:0]
			freeBlocks.Put(b)
		}
	}
	return p.err
}
