package store

import (
	"context"
	"slices"
	"sync"
)

// IndexedJob does the work for the element with an index. It must be repeatable, and safe to run beside other elements.
type IndexedJob = func(ctx context.Context, i int) error

// EachOverlapped runs a job for each index below count on several connections, and returns the first error.
//
// An application is down during its cutover, so the steps of a cutover must not wait for a distant server once for each
// table. But tables can get in each other's way through foreign keys or a limit of connections. So a job that has
// failed runs again alone, and only the error of that run counts.
func (s *Store) EachOverlapped(ctx context.Context, count int, job IndexedJob) error {
	for next := 0; next < count; {
		alone, end := []int{next}, next+1
		if s.Dialect.Traits().Concurrency > 0 && end < count {
			alone, end = s.overlapUntilFailure(ctx, next, count, job)
		}

		for _, i := range alone {
			if err := job(ctx, i); err != nil {
				return err
			}
		}
		next = end
	}
	return nil
}

// overlapUntilFailure runs the jobs from first on, and returns those that have failed and the first that it has not begun.
// It begins no job after a failure, since all of them might wait in vain for the same lock of another session.
func (s *Store) overlapUntilFailure(ctx context.Context, first, count int, job IndexedJob) (failed []int, next int) {
	var mu sync.Mutex
	var running sync.WaitGroup
	next = first
	for range s.Dialect.Traits().Concurrency {
		running.Go(func() {
			mu.Lock()
			defer mu.Unlock()

			for next < count && len(failed) == 0 {
				i := next
				next++

				mu.Unlock()
				err := job(ctx, i)
				mu.Lock()
				if err != nil {
					failed = append(failed, i)
				}
			}
		})
	}
	running.Wait()

	slices.Sort(failed)
	return failed, next
}
