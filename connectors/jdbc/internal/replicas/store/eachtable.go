package store

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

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
	isDone := make([]bool, count)
	if s.DB.Dialect != sqldb.SQLite && count > 1 {
		var hasFailed atomic.Bool
		var running errgroup.Group
		running.SetLimit(ConcurrencyOf(s.DB.Dialect))
		for i := range count {
			running.Go(func() error {
				isDone[i] = !hasFailed.Load() && job(ctx, i) == nil
				if !isDone[i] {
					hasFailed.Store(true)
				}
				return nil
			})
		}
		_ = running.Wait() // the errors are met again below
	}

	for i := range count {
		if isDone[i] {
			continue
		}
		if err := job(ctx, i); err != nil {
			return err
		}
	}
	return nil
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
