package verify

import (
	"cmp"
	"context"
	"runtime"

	"golang.org/x/sync/semaphore"
)

// maxReaders bounds the memory of the ranges that are compared at once.
const maxReaders = 32

// Limiter makes the scans that share it obey a number of readers and a rate together. It has one slot for each reader, and each
// slot has an equal part of the rate. A read of the source holds slots while it runs. A Limiter is safe for concurrent use.
type Limiter struct {
	readers       int
	rowsPerSecond int                 // 0: there is no limit
	slots         *semaphore.Weighted // nil if nothing is limited
}

// NewLimiter returns a limiter for the limits of a user, in which 0 stands for none. Without a limit of readers, a scan has as
// many as a load has on one worker.
func NewLimiter(readers, rowsPerSecond int) *Limiter {
	usual := min(max(runtime.NumCPU(), 2), 4)
	l := &Limiter{rowsPerSecond: rowsPerSecond}
	l.readers = min(cmp.Or(readers, usual), cmp.Or(rowsPerSecond, maxReaders), maxReaders) // each gets at least one row a second
	if readers > 0 || rowsPerSecond > 0 {
		l.slots = semaphore.NewWeighted(int64(l.readers))
	}
	return l
}

// read waits until one of a scan's readers may read the source, and calls a function with the rate for that. A scan that has
// fewer readers than it may have takes several slots for each, so that it still reaches the whole rate.
func (l *Limiter) read(ctx context.Context, scanReaders int, read func(rowsPerSecond int) error) error {
	if l.slots == nil {
		return read(0)
	}

	slots := 1
	if l.rowsPerSecond > 0 {
		slots = l.readers / max(scanReaders, 1)
	}
	if err := l.slots.Acquire(ctx, int64(slots)); err != nil {
		return err
	}
	defer l.slots.Release(int64(slots))
	return read(l.rowsPerSecond * slots / l.readers)
}
