package store

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
)

// ErrSlowStep is returned by a member of a group for which the others should not wait.
var ErrSlowStep = errors.New("the step takes too long for a group")

// groupLimits keep a table that is locked or slow from holding up its group. It tries again alone, with the usual limits.
const groupLimits = "SELECT set_config('lock_timeout', '100ms', true), set_config('statement_timeout', '2s', true)"

// RunTogether runs jobs in one transaction of PostgreSQL, with shared round trips. That is the shared transaction of ctx, or else one
// that it commits. It returns the error of each job. One that has failed has had no effect, and does not keep the rest from being done.
func (s *Store) RunTogether(ctx context.Context, jobs []lockstep.Job) (failures []error, _ error) {
	const maxAttempts = 4
	jobs, failures = slices.Clone(jobs), make([]error, len(jobs))

	for attempt := 1; slices.Contains(failures, nil); attempt++ {
		errs, err := s.attemptTogether(ctx, jobs)
		if err != nil || errors.Join(errs...) == nil {
			return failures, s.Explain(err)
		}

		for i, err := range errs {
			if isCause := err != nil && !errors.Is(err, lockstep.ErrAborted); isCause || attempt == maxAttempts {
				failures[i], jobs[i] = cmp.Or(failures[i], err, lockstep.ErrAborted), func(context.Context) error { return nil }
			}
		}
	}
	return failures, nil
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
	return s.commitTogether(ctx, jobs)
}

// commitTogether runs jobs in a new transaction. Its beginning and its settings travel with their first statements, since a
// small write would otherwise spend two of five round trips on those.
func (s *Store) commitTogether(ctx context.Context, jobs []lockstep.Job) ([]error, error) {
	conn, err := s.DB.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()

	settings, err := s.prepareConnection(ctx, conn)
	if err != nil {
		return nil, err
	}

	tx := &batches.Transaction{Conn: conn}
	errs, err := tx.RunGroup(ctx, slices.Concat([]string{"BEGIN", groupLimits}, settings), jobs)

	end := "commit"
	if err != nil || errors.Join(errs...) != nil {
		end = "rollback"
	}
	if _, endErr := conn.ExecContext(ctx, end); endErr != nil {
		_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // the pool must not get an open transaction
		err = cmp.Or(err, endErr)
	}
	return errs, err
}
