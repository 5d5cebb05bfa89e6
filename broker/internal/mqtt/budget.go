package mqtt

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// scarcePatience is how long a client may pause while it has memory that is scarce. The buffers of a socket hide the
// progress of a slow reader for seconds.
const scarcePatience = 10 * time.Second

// budget is memory for large packets. It is safe for concurrent use.
type budget struct {
	size   int64
	free   *semaphore.Weighted
	wanted *atomic.Int64 // what is reserved or waited for
}

func newBudget(size int64) budget {
	return budget{size, semaphore.NewWeighted(size), new(atomic.Int64)}
}

// reserve waits for memory, and returns how much has to be released.
func (b budget) reserve(ctx context.Context, size int) (int64, error) {
	reserved := min(int64(size), b.size)
	if reserved == 0 {
		return 0, nil
	}

	b.wanted.Add(reserved)
	if err := b.free.Acquire(ctx, reserved); err != nil {
		b.wanted.Add(-reserved)
		return 0, err
	}
	return reserved, nil
}

// isScarce reports whether more than half is reserved or waited for.
func (b budget) isScarce() bool { return b.wanted.Load() > b.size/2 }

func (b budget) release(reserved int64) {
	if reserved > 0 {
		b.wanted.Add(-reserved)
		b.free.Release(reserved)
	}
}
