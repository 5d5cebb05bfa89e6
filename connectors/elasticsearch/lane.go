package elasticsearch

import (
	"context"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// item is one record's lines in a chunk.
type item struct {
	from, to  int
	index, id string
	op        op
	versioned bool
	isNew     bool  // no task can have sent it before
	isRetried bool  // this task has sent it before
	isPartial bool  // it is an update that leaves fields alone; see placeholder.go
	history   int64 // number of the record's history
	tries     int32
	origin    connectapi.Origin
	batch     *batch

	// These are for a document that needs values of the one which it replaces; see stored.go.
	leftOut      *leftOut // nil: it needs none
	routing      string
	isIncomplete bool // the stored one did not have them all
}

// chunk is the items of one bulk request, and their lines end to end.
type chunk struct {
	lines []byte
	items []item
	since time.Time // when the first came

	lacksValues bool // the source has left values out of some items; see stored.go

	firstOf map[string]time.Time // when the first item of each index came
}

// noteIndex is called before an item of an index is added.
func (c *chunk) noteIndex(index string) {
	if n := len(c.items); n > 0 && c.items[n-1].index == index {
		return
	}
	if _, isKnown := c.firstOf[index]; !isKnown {
		c.firstOf[index] = time.Now()
	}
}

// lane is a queue of items with one request under way at most: items of one id are always in one lane, so their order is
// kept (I2).
type lane struct {
	t      *task
	number int
	wake   chan struct{}

	mu      sync.Mutex
	sending *chunk   // or nil
	chunks  []*chunk // oldest first; the last may still grow
	free    []*chunk // sent, and kept for their memory

	lastBytes, lastItems int // of the last full chunk; the next one will be about as large
}

func newLane(t *task, number int) *lane {
	return &lane{t: t, number: number, wake: make(chan struct{}, 1)}
}

// add takes an item with its lines.
func (l *lane) add(it *item, lines []byte) {
	l.mu.Lock()
	var c *chunk
	if n := len(l.chunks); n > 0 && !l.full(l.chunks[n-1], len(lines)) {
		c = l.chunks[n-1]
	} else {
		c = l.emptyChunk()
		c.since = time.Now()
		l.chunks = append(l.chunks, c)
	}

	c.noteIndex(it.index)
	it.from = len(c.lines)
	c.lines = append(c.lines, lines...)
	it.to = len(c.lines)
	c.items = append(c.items, *it)
	c.lacksValues = c.lacksValues || it.leftOut != nil

	first := len(c.items) == 1
	full := l.full(c, 1)
	if full {
		l.lastBytes, l.lastItems = min(len(c.lines), int(l.t.set.BulkBytes)), len(c.items)
	}
	l.mu.Unlock()

	if first || full {
		l.nudge()
	}
}

// emptyChunk returns a free chunk or a new one. The caller holds mu.
func (l *lane) emptyChunk() *chunk {
	if len(l.free) == 0 {
		return &chunk{
			lines:   make([]byte, 0, l.lastBytes*9/8),
			items:   make([]item, 0, l.lastItems),
			firstOf: map[string]time.Time{},
		}
	}

	c := l.free[0]
	l.free = slices.Delete(l.free, 0, 1)
	return c
}

func (l *lane) full(c *chunk, more int) bool {
	return len(c.items) >= int(l.t.set.BatchSize) || len(c.items) > 0 && len(c.lines)+more > int(l.t.bulkBytes.Load())
}

func (l *lane) nudge() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// next returns the next chunk to send, or how long to wait for one; 0: until something comes.
func (l *lane) next() (*chunk, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.chunks) == 0 {
		return nil, 0
	}
	c := l.chunks[0]
	if len(l.chunks) == 1 && !l.full(c, 1) && l.t.pushes.Load() == 0 {
		if left := l.t.set.Linger - time.Since(c.since); left > 0 {
			return nil, left
		}
	}
	l.chunks = slices.Delete(l.chunks, 0, 1)
	l.sending = c
	return c, 0
}

// addLags raises the lag of each index to the time that its oldest document has waited in this lane.
func (l *lane) addLags(lags map[string]time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()

	now := time.Now()
	for _, c := range append([]*chunk{l.sending}, l.chunks...) {
		if c == nil {
			continue
		}
		for index, since := range c.firstOf {
			lags[index] = max(lags[index], now.Sub(since))
		}
	}
}

// maxFreeChunks is how many chunks a busy lane usually has: one is being sent, one waits, and one is being filled.
const maxFreeChunks = 3

// keep lets a chunk's memory be used again.
func (l *lane) keep(c *chunk) {
	if cap(c.lines) > 2*int(l.t.set.BulkBytes) {
		c.lines = nil // one very large document
	}
	clear(c.items) // strings and batches they point to
	clear(c.firstOf)
	c.items, c.lines, c.lacksValues = c.items[:0], c.lines[:0], false
	l.mu.Lock()
	if len(l.free) < maxFreeChunks {
		l.free = append(l.free, c)
	}
	l.mu.Unlock()
}

// forget gives memory back that an idle lane does not need.
func (l *lane) forget() {
	l.mu.Lock()
	l.free, l.lastBytes, l.lastItems = nil, 0, 0
	l.mu.Unlock()
}

// idleAfter is how long a lane keeps memory to use again.
const idleAfter = 5 * time.Second

// run sends chunks until ctx ends or the task fails.
func (l *lane) run(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()

	idle := idleAfter
	for {
		c, left := l.next()
		if c != nil {
			records, bytes := len(c.items), len(c.lines)
			if err := l.send(ctx, c); err != nil {
				if ctx.Err() == nil {
					l.t.fail(err)
				}
				return
			}
			l.keep(c)
			l.t.budget.give(records, bytes)
			idle = idleAfter
			continue
		}

		empty := left <= 0
		if empty {
			left = idle
		}
		timer.Reset(left)
		select {
		case <-l.wake:
		case <-timer.C:
			if empty {
				l.forget()
				idle = time.Hour
			}
		case <-ctx.Done():
			return
		}
	}
}
