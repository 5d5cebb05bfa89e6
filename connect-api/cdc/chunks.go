package cdc

import (
	"context"
	"fmt"
	"iter"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

const (
	blockBytes     = 128 << 10      // of the rows that are passed between goroutines at once
	readAheadBytes = 2 * ChunkBytes // of one chunk, when several are read at a time
)

// plannedChunk is a chunk of a consistent snapshot.
type plannedChunk struct {
	sourcedb.Chunk
	job      *sourcedb.Job   // as it was planned; the same pointer for all its chunks
	table    *sourcedb.Table // see TablePlan
	scan     sourcedb.Scan
	watcher  sourcedb.LockWatcher
	boundErr error // why its upper bound is not known
	rows     int64 // that were passed on
}

// rowWriter makes the records for the rows of a consistent snapshot.
type rowWriter interface {
	addRow(ctx context.Context, c *plannedChunk, t *sourcedb.Table, row *sourcedb.Row) error

	// endChunk is called after the last row of each chunk.
	endChunk(ctx context.Context, c *plannedChunk) error

	// finish is called with the result of readChunks, and returns the first error.
	finish(ctx context.Context, readErr error) error
}

// readChunks reads chunks in parallel, but passes their rows on as if they were read one after the other. So the
// progress of a snapshot is a single bound. It stops at the first error in that order.
func readChunks(ctx context.Context, chunks iter.Seq[*plannedChunk], readers int, w rowWriter) error {
	flushCtx := ctx // the error of a reader must not keep earlier rows from being sent
	group, ctx := errgroup.WithContext(ctx)
	unread := make(chan *chunkPipe)
	ordered := make(chan *chunkPipe, readers)

	group.Go(func() error {
		defer close(unread)
		defer close(ordered)

		for chunk := range chunks {
			pipe := newChunkPipe(chunk, readers)
			for _, queue := range []chan *chunkPipe{unread, ordered} {
				select {
				case queue <- pipe:
				case <-ctx.Done():
					return ctx.Err()
				}
			}
		}
		return nil
	})

	for reader := range readers {
		group.Go(func() error {
			for pipe := range unread {
				if pipe.fill(ctx, reader); pipe.err != nil {
					break // drain returns the error when it is this chunk's turn
				}
			}
			return nil
		})
	}

	group.Go(func() error {
		for pipe := range ordered {
			if err := pipe.drain(flushCtx, w); err != nil {
				return err
			}
			if err := w.endChunk(flushCtx, pipe.chunk); err != nil {
				return err
			}
		}
		return nil
	})
	return group.Wait()
}

// chunkPipe carries the rows of a chunk from its reader to the goroutine that passes them on.
type chunkPipe struct {
	chunk    *plannedChunk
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
	runs []run

	originals     map[int][]byte // by the index of the row; most have none
	originalBytes int
}

// run counts successive rows of a block that have the same table.
type run struct {
	table *sourcedb.Table
	rows  int
}

var freeBlocks = sync.Pool{New: func() any { return &block{} }}

// size returns about how much memory the rows take. It also grows with rows that have no columns.
func (b *block) size() int64 {
	const intBytes = 8
	return int64(len(b.data) + intBytes*len(b.ends) + b.rows + b.originalBytes)
}

// keepOriginals copies those of the row that is added next.
func (b *block) keepOriginals(row *sourcedb.Row) {
	if b.originals == nil {
		b.originals = map[int][]byte{}
	}
	b.originals[b.rows] = append([]byte(nil), row.Originals...)
	b.originalBytes += len(row.Originals)
}

func newChunkPipe(chunk *plannedChunk, readers int) *chunkPipe {
	capacity := int64(readAheadBytes)
	if readers == 1 {
		capacity = 8 * blockBytes
	}

	return &chunkPipe{
		chunk:    chunk,
		blocks:   make(chan *block, capacity/blockBytes+1), // as many as there is room for
		capacity: capacity,
		room:     semaphore.NewWeighted(capacity),
	}
}

func (p *chunkPipe) fill(ctx context.Context, reader int) {
	defer close(p.blocks)

	c := p.chunk
	err := c.boundErr
	var last *block
	if err == nil {
		err = tableread.Yielding(ctx, c.watcher, func(ctx context.Context, hasLock func()) (err error) {
			last, err = p.read(ctx, reader, hasLock)
			return err
		})
	}

	if err != nil {
		p.err = errorOf(*c.job, err)
	} else if last.rows > 0 {
		p.err = p.send(ctx, last)
	}
}

// read sends the full blocks of the chunk, and returns the last one. It calls begin at the first row.
func (p *chunkPipe) read(ctx context.Context, reader int, begin func()) (*block, error) {
	c, b, hasBegun := p.chunk, freeBlocks.Get().(*block), false
	emit := func(t *sourcedb.Table, row *sourcedb.Row) error {
		if !hasBegun {
			hasBegun = true
			begin()
		}
		if len(row.Ends) != len(t.Described) {
			return fmt.Errorf("the connector has read %d values for %d columns", len(row.Ends), len(t.Described))
		}
		if len(b.runs) == 0 || b.runs[len(b.runs)-1].table != t {
			b.runs = append(b.runs, run{table: t})
		}
		if len(row.Originals) > 0 {
			b.keepOriginals(row)
		}
		b.runs[len(b.runs)-1].rows++
		b.rows++
		b.data, b.ends = append(b.data, row.Data...), append(b.ends, row.Ends...)
		if b.size() < blockBytes {
			return nil
		}

		full := b
		b = freeBlocks.Get().(*block)
		return p.send(ctx, full)
	}

	err := c.scan.Read(ctx, sourcedb.Chunk{After: c.After, Last: c.Last, Reader: reader}, emit)
	return b, err
}

func (p *chunkPipe) send(ctx context.Context, b *block) error {
	if err := p.room.Acquire(ctx, min(b.size(), p.capacity)); err != nil {
		return err
	}

	p.blocks <- b
	return nil
}

func (p *chunkPipe) drain(ctx context.Context, w rowWriter) error {
	for b := range p.blocks {
		data, ends, index := b.data, b.ends, 0
		for _, r := range b.runs {
			var row sourcedb.Row
			columns := len(r.table.Described)

			for range r.rows {
				if columns > 0 {
					row.Ends, ends = ends[:columns], ends[columns:]
					size := row.Ends[columns-1]
					row.Data, data = data[:size], data[size:]
				}
				row.Originals = b.originals[index]
				index++
				if err := w.addRow(ctx, p.chunk, r.table, &row); err != nil {
					return err
				}
			}
		}

		p.room.Release(min(b.size(), p.capacity))
		if cap(b.data) <= 2*blockBytes {
			clear(b.runs)
			*b = block{data: b.data[:0], ends: b.ends[:0], runs: b.runs[:0]}
			freeBlocks.Put(b)
		}
	}
	return p.err
}
