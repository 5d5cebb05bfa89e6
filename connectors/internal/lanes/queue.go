package lanes

import (
	"cmp"
	"context"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/wait"
)

// Options configure a [Queue]. All sizes must be positive.
type Options struct {
	Lanes                  int
	BatchItems, BatchBytes int           // the most of a batch; a larger item gets a batch of its own
	MaxItems, MaxBytes     int           // the most of the whole queue
	Linger                 time.Duration // how long a batch that is not full waits for more

	// AfterSend is called by a lane when a batch has left the queue. It may be nil.
	AfterSend func()
}

// Queue sends items in the background. T is what the connector keeps with each. Add, Drain, Revoke and Close are for the
// methods of a table.Writer, and the others are safe for concurrent use.
type Queue[T any] struct {
	task    *table.Task
	options Options
	send    func(context.Context, *Batch[T]) error

	lanes      []*lane[T]
	seed       maphash.Seed
	added      uint64 // the sequence number of the last item
	budget     budget
	batchBytes atomic.Int64
	pushes     atomic.Int32 // while it is above 0, lanes do not linger

	hasRevoked atomic.Bool
	revokedMu  sync.Mutex
	revoked    map[connectapi.TopicPartition]uint64 // the value of added at that time

	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
	failure atomic.Pointer[error]
}

// NewQueue starts the lanes of a task. send returns nil when each item of its batch is durable or has failed, and must not
// keep the batch. An error stops the queue, see [Queue.Fail].
func NewQueue[T any](task *table.Task, options Options, send func(context.Context, *Batch[T]) error) *Queue[T] {
	q := &Queue[T]{
		task:    task,
		options: options,
		send:    send,
		seed:    maphash.MakeSeed(),
		budget:  budget{maxItems: options.MaxItems, maxBytes: options.MaxBytes, freed: wait.NewSignal()},
		revoked: map[connectapi.TopicPartition]uint64{},
	}
	q.batchBytes.Store(int64(options.BatchBytes))
	q.ctx, q.stop = context.WithCancel(context.Background())

	for number := range options.Lanes {
		l := &lane[T]{queue: q, number: number, wake: wait.NewSignal()}
		q.lanes = append(q.lanes, l)
		q.running.Go(l.run)
	}
	return q
}

// Add copies an item and its data into the queue. It waits while that is full (I3).
func (q *Queue[T]) Add(ctx context.Context, item *Item[T], data []byte) error {
	if !q.budget.take(len(data)) {
		if err := q.awaitRoom(ctx, len(data)); err != nil {
			return err
		}
	}

	choice := q.added / uint64(q.options.BatchItems) // items without a key fill one batch after the other
	if item.Key != "" && len(q.lanes) > 1 {
		choice = maphash.String(q.seed, item.Key)
	}
	q.added++
	item.sequence = q.added
	q.lanes[choice%uint64(len(q.lanes))].add(item, data)
	return nil
}

func (q *Queue[T]) awaitRoom(ctx context.Context, bytes int) error {
	defer q.push()()

	for !q.budget.take(bytes) {
		select {
		case <-q.budget.freed:
		case <-q.ctx.Done():
			return cmp.Or(q.Err(), q.ctx.Err())
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// push makes the lanes send what they have, until end is called.
func (q *Queue[T]) push() (end func()) {
	q.pushes.Add(1)
	for _, l := range q.lanes {
		l.wake.Set()
	}
	return func() { q.pushes.Add(-1) }
}

// Drain sends all items, and reports whether the task holds nothing any more. It gives up if no batch has ended for the time
// of patience while the task's Meter shows a wait, so that a task can be stopped when its target is away.
func (q *Queue[T]) Drain(ctx context.Context, patience time.Duration) (isEmpty bool, err error) {
	defer q.push()()

	for cmp.Or(q.Err(), ctx.Err(), q.ctx.Err()) == nil {
		count, released := q.task.Holds()
		if count == 0 {
			return true, nil
		}

		select {
		case <-released:
		case <-q.ctx.Done():
		case <-ctx.Done():
		case <-time.After(patience):
			if q.task.Meter.WaitingFor() != "" {
				return false, q.Err()
			}
		}
	}
	return false, cmp.Or(q.Err(), ctx.Err(), q.ctx.Err())
}

// Revoke notes that another task has some partitions now. See [Queue.IsRevoked].
func (q *Queue[T]) Revoke(partitions []connectapi.TopicPartition) {
	q.revokedMu.Lock()
	defer q.revokedMu.Unlock()

	if items, _ := q.Held(); items == 0 {
		clear(q.revoked)
	} else {
		for _, tp := range partitions {
			q.revoked[tp] = q.added
		}
	}
	q.hasRevoked.Store(len(q.revoked) > 0)
}

// IsRevoked reports whether the partition of an item was revoked since it was added. Each attempt at a batch should leave
// such items out, since they could replace what another task has written meanwhile.
func (q *Queue[T]) IsRevoked(item *Item[T]) bool {
	if !q.hasRevoked.Load() {
		return false
	}

	q.revokedMu.Lock()
	defer q.revokedMu.Unlock()
	return item.sequence <= q.revoked[connectapi.TopicPartition{Topic: item.Origin.Topic, Partition: item.Origin.Partition}]
}

// Held returns how many items the queue has, and the size of their data.
func (q *Queue[T]) Held() (items, bytes int) { return q.budget.held() }

// HasRoom reports whether a batch takes another item with so many bytes.
func (q *Queue[T]) HasRoom(b *Batch[T], bytes int) bool {
	return len(b.Items) == 0 || len(b.Items) < q.options.BatchItems && len(b.Data)+bytes <= int(q.batchBytes.Load())
}

// Shrink lowers BatchBytes, as when the target has refused a request for its size. It reports whether that was higher.
func (q *Queue[T]) Shrink(bytes int) bool {
	for {
		before := q.batchBytes.Load()
		if int64(bytes) >= before {
			return false
		}
		if q.batchBytes.CompareAndSwap(before, int64(bytes)) {
			return true
		}
	}
}

// Context returns a context that ends when the queue fails or is closed.
func (q *Queue[T]) Context() context.Context { return q.ctx }

// Fail stops the lanes, and asks the worker for a commit, so that the writer can return [Queue.Err]. The first error stays.
func (q *Queue[T]) Fail(err error) {
	if q.failure.CompareAndSwap(nil, &err) {
		q.stop()
		q.task.Host.RequestCommit()
	}
}

// Err returns the error that has stopped the queue, or nil.
func (q *Queue[T]) Err() error {
	if err := q.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Close stops the lanes, and waits for them. Items that were not sent are dropped; their offsets were not committed.
func (q *Queue[T]) Close() {
	q.stop()
	q.running.Wait()
}
