package store

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// An application is down during its cutover, so the steps of a cutover must not wait for a distant server once for each table.
// The functions here share or overlap those round trips. That is only a first attempt, since tables can get in each other's
// way through foreign keys or a limit of connections. A job that has failed runs again alone, and only that error counts.

// tablesPerGroup bounds the locks of one transaction.
const tablesPerGroup = 128

// IndexedJob does the work for the element with an index. It must be repeatable, and safe to run beside other elements.
type IndexedJob func(ctx context.Context, i int) error

// EachGrouped runs a quick job for each index below count, and returns the first error. In PostgreSQL, the jobs share their
// round trips as package lockstep describes.
func (s *Store) EachGrouped(ctx context.Context, count int, job IndexedJob) error {
	if s.DB.Dialect != sqldb.PostgreSQL || count < 2 {
		return s.EachOverlapped(ctx, count, job)
	}

	var left []int
	for first := 0; first < count; first += tablesPerGroup {
		jobs := make([]lockstep.Job, min(tablesPerGroup, count-first))
		for i := range jobs {
			jobs[i] = func(ctx context.Context) error { return job(ctx, first+i) }
		}

		failures, err := s.RunTogether(ctx, jobs)
		for i := range jobs {
			if err != nil || failures[i] != nil {
				left = append(left, first+i)
			}
		}
	}
	return s.EachOverlapped(ctx, len(left), func(ctx context.Context, i int) error { return job(ctx, left[i]) })
}

// EachOverlapped is like EachGrouped for jobs that may read all rows of a table. They run on several connections.
func (s *Store) EachOverlapped(ctx context.Context, count int, job IndexedJob) error {
	for next := 0; next < count; {
		alone, end := []int{next}, next+1
		if s.DB.Dialect != sqldb.SQLite && end < count {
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
	for range ConcurrencyOf(s.DB.Dialect) {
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

// TryEach is like [TrySavepoint] for each of some changes in PostgreSQL, in their order. It sends their statements together,
// and finds the refused changes by bisection. It returns a cause or nil for each change.
func TryEach(ctx context.Context, tx *batches.Transaction, changes [][]string) (causes []error, _ error) {
	if len(changes) == 0 {
		return nil, nil
	}

	script := strings.Join(slices.Concat(changes...), ";\n")
	cause, err := TrySavepoint(ctx, tx, func() error { return tx.ExecAll(ctx, script) })
	if cause == nil || len(changes) == 1 {
		return slices.Repeat([]error{cause}, len(changes)), err
	}

	for half := range slices.Chunk(changes, (len(changes)+1)/2) {
		ofHalf, err := TryEach(ctx, tx, half)
		if err != nil {
			return nil, err
		}
		causes = append(causes, ofHalf...)
	}
	return causes, nil
}
