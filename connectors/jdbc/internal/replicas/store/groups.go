package store

import (
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
)

// ErrSlowStep is returned by a member of a group for which the others should not wait.
var ErrSlowStep = errors.New("the step takes too long for a group")

// groupLimits keep a table that is locked or slow from holding up its group. It tries again alone, with the usual limits.
const groupLimits = "SELECT set_config('lock_timeout', '100ms', true), set_config('statement_timeout', '2s', true)"

// RunTogether runs jobs in one transaction of PostgreSQL, with shared round trips. That is the shared transaction of ctx, or else one
// that it commits. It reports which jobs are done. The others have had no effect, and one that fails does not keep the rest from being done.
func (s *Store) RunTogether(ctx context.Context, jobs []lockstep.Job) (isDone []bool, _ error) {
	const maxAttempts = 4
	isDone, hasFailed := make([]bool, len(jobs)), make([]bool, len(jobs))

	for attempt := 0; attempt < maxAttempts && slices.Contains(hasFailed, false); attempt++ {
		left := slices.Clone(jobs)
		for i := range left {
			if hasFailed[i] {
				left[i] = func(context.Context) error { return nil }
			}
		}

		errs, err := s.attemptTogether(ctx, left)
		if err != nil {
			return nil, s.Explain(err)
		}

		isCommitted := errors.Join(errs...) == nil
		for i, err := range errs {
			isDone[i] = isCommitted && !hasFailed[i]
			hasFailed[i] = hasFailed[i] || err != nil && !errors.Is(err, lockstep.ErrAborted)
		}
		if isCommitted {
			break
		}
	}
	return isDone, nil
}

// attemptTogether keeps the effects of the jobs only if all have succeeded. By then each has read the counts of its statements.
func (s *Store) attemptTogether(ctx context.Context, jobs []lockstep.Job) ([]error, error) {
	if tx := SharedTransactionOf(ctx); tx != nil {
		const savepoint = "SAVEPOINT " + OwnPrefix + "group"
		errs, err := tx.RunGroup(ctx, []string{savepoint}, jobs)
		switch {
		case err != nil:
			return nil, err
		case errors.Join(errs...) != nil:
			return errs, tx.ExecAll(ctx, "ROLLBACK TO "+savepoint+"; RELEASE "+savepoint)
		}
		return errs, tx.ExecAll(ctx, "RELEASE "+savepoint)
	}

	tx, err := s.BeginTransaction(ctx)
	if err != nil {
		return nil, err
	}
	defer Release(tx)

	errs, err := tx.RunGroup(ctx, []string{groupLimits}, jobs)
	if err == nil && errors.Join(errs...) == nil {
		err = tx.Commit()
	}
	return errs, err
}
