package lanes

import (
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/wait"
)

// Item is one change in a [Queue].
type Item[T any] struct {
	Table  string
	Key    string // empty: its order does not matter
	Origin connectapi.Origin
	Value  T

	from, to int // in the data of its batch
	sequence uint64
}

// Size returns the length of the data of an item in a batch.
func (it *Item[T]) Size() int { return it.to - it.from }

// Batch is the items of one request. The zero value is an empty one.
type Batch[T any] struct {
	Lane  int // the number of the lane that sends it, from 0
	Items []Item[T]
	Data  []byte // of all items, end to end

	since    time.Time              // when the first item came
	holds    map[string]*table.Hold // by table
	lastHold *table.Hold            // of the last item
}

// Append copies an item and its data into the batch.
func (b *Batch[T]) Append(item *Item[T], data []byte) {
	b.Items = append(b.Items, *item)
	added := &b.Items[len(b.Items)-1]
	added.from = len(b.Data)
	b.Data = append(b.Data, data...)
	added.to = len(b.Data)
}

// DataOf returns the data of one of the batch's items.
func (b *Batch[T]) DataOf(item *Item[T]) []byte { return b.Data[item.from:item.to] }

// hold keeps offsets from passing an item that is about to be appended (I2).
func (b *Batch[T]) hold(task *table.Task, item *Item[T]) {
	if n := len(b.Items); n == 0 || b.Items[n-1].Table != item.Table {
		if b.holds[item.Table] == nil {
			b.holds[item.Table] = task.NewHold(item.Table)
		}
		b.lastHold = b.holds[item.Table]
	}
	b.lastHold.Add(item.Origin)
}

const (
	// maxFreeBatches is how many batches a busy lane usually has: one is being sent, one waits, and one is being filled.
	maxFreeBatches = 3

	// idleAfter is how long a lane without items keeps the memory of its batches.
	idleAfter = 5 * time.Second
)

// lane sends one batch at a time (I1).
type lane[T any] struct {
	queue  *Queue[T]
	number int
	wake   wait.Signal

	mu      sync.Mutex
	batches []*Batch[T] // the oldest first; the last may still grow
	free    []*Batch[T] // sent, and kept for their memory

	lastBytes, lastItems int // of the last full batch; the next one will be about as large
}

func (l *lane[T]) add(item *Item[T], data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if n := len(l.batches); n == 0 || !l.queue.HasRoom(l.batches[n-1], len(data)) {
		l.batches = append(l.batches, l.emptyBatch())
	}
	b := l.batches[len(l.batches)-1]
	b.hold(l.queue.task, item)
	b.Append(item, data)

	isFull := !l.queue.HasRoom(b, 1)
	if isFull {
		l.lastBytes, l.lastItems = min(len(b.Data), l.queue.options.BatchBytes), len(b.Items)
	}
	if isFull || len(b.Items) == 1 {
		l.wake.Set()
	}
}

// emptyBatch returns a free batch or a new one. The caller holds the lock.
func (l *lane[T]) emptyBatch() *Batch[T] {
	if len(l.free) == 0 {
		l.free = append(l.free, &Batch[T]{
			Lane:  l.number,
			Items: make([]Item[T], 0, l.lastItems),
			Data:  make([]byte, 0, l.lastBytes*9/8),
			holds: map[string]*table.Hold{},
		})
	}

	b := l.free[0]
	l.free, b.since = slices.Delete(l.free, 0, 1), time.Now()
	return b
}

// next returns the batch to send, or else how long one still lingers. That is 0 if the lane is empty.
func (l *lane[T]) next() (*Batch[T], time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.batches) == 0 {
		return nil, 0
	}

	b, q := l.batches[0], l.queue
	mayGrow := len(l.batches) == 1 && q.HasRoom(b, 1) && q.pushes.Load() == 0
	if left := q.options.Linger - time.Since(b.since); mayGrow && left > 0 {
		return nil, left
	}
	l.batches = slices.Delete(l.batches, 0, 1)
	return b, 0
}

// run sends batches until the queue ends.
func (l *lane[T]) run() {
	for q := l.queue; q.ctx.Err() == nil; {
		b, linger := l.next()
		if b == nil {
			l.await(linger)
		} else if err := q.send(q.ctx, b); err == nil {
			l.finish(b)
		} else if q.ctx.Err() == nil {
			q.Fail(err)
		}
	}
}

// await waits until the lane is woken, or until a batch has lingered. If there is none for long, it frees the lane's memory.
func (l *lane[T]) await(linger time.Duration) {
	if linger > 0 {
		l.sleep(time.After(linger))
		return
	}

	if isIdle := l.sleep(time.After(idleAfter)); isIdle {
		l.mu.Lock()
		l.free, l.lastBytes, l.lastItems = nil, 0, 0
		l.mu.Unlock()
		l.sleep(nil)
	}
}

func (l *lane[T]) sleep(timeout <-chan time.Time) (hasTimedOut bool) {
	select {
	case <-timeout:
		return true
	case <-l.wake:
	case <-l.queue.ctx.Done():
	}
	return false
}

// finish takes a batch that was sent out of the queue, and keeps its memory.
func (l *lane[T]) finish(b *Batch[T]) {
	q := l.queue
	q.budget.free(len(b.Items), len(b.Data))
	for _, h := range b.holds {
		h.Release()
	}
	if q.options.AfterSend != nil {
		q.options.AfterSend()
	}

	if cap(b.Data) > 2*q.options.BatchBytes { // it had a very large item
		b.Data = nil
	}
	clear(b.Items)
	clear(b.holds)
	b.Items, b.Data = b.Items[:0], b.Data[:0]

	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.free) < maxFreeBatches {
		l.free = append(l.free, b)
	}
}
