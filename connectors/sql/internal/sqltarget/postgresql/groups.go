package postgresql

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// A distant server costs a round trip for each statement. So the work on many small tables runs in groups, whose
// statements travel together as package lockstep describes.

// errSlowStep is returned by a member of a group for which the others should not wait.
var errSlowStep = errors.New("the step takes too long for a group")

func (d *Dialect) RunCalls(ctx context.Context, calls []*replica.Call, target replica.Target) error {
	isWrite, isShared := calls[0].Kind == replica.CallWrite, store.SharedTransactionOf(ctx) != nil
	isOfRows := isWrite || calls[0].Kind == replica.CallFind

	// Even a single write gains from a group, whose short lock timeout keeps a locked table from holding up the task.
	if gains := len(calls) > 1 || isWrite && !isShared; !gains || isShared && !isOfRows {
		return nil
	}

	stages := map[*replica.Call][]lockstep.Job{}
	for _, call := range calls {
		stages[call] = d.stagesOf(call, target)
	}
	for stage := range stages[calls[0]] {
		jobs := make([]lockstep.Job, len(calls))
		for i, call := range calls {
			jobs[i] = stages[call][stage]
		}
		failures, err := d.runTogether(ctx, jobs)
		if err != nil {
			return err
		}

		var left []*replica.Call
		for i, call := range calls {
			if failures[i] == nil {
				left, call.IsDone = append(left, call), stage == len(stages[call])-1
			} else if !isShared { // in a shared transaction an error would roll all tables back, so the call is left to run alone
				call.Err = failures[i]
			}
		}
		calls = left
	}
	return nil
}

// stagesOf returns the work of a call. Each stage is committed before the next, so all but the last must be repeatable.
func (d *Dialect) stagesOf(call *replica.Call, target replica.Target) []lockstep.Job {
	var job lockstep.Job
	switch s := call.Step; call.Kind {
	case replica.CallWrite:
		job = func(ctx context.Context) error { return d.writeInGroup(ctx, s, call.Batches) }
	case replica.CallFind:
		job = func(ctx context.Context) (err error) {
			call.Found, err = target.Find(ctx, s.Table, call.Wanted)
			return err
		}
	case replica.CallCreate:
		job = func(ctx context.Context) error { return target.Create(ctx, s) }
	case replica.CallEndRanges:
		job = func(ctx context.Context) error { return d.writer.EndRanges(ctx, s, true) }
	case replica.CallRange:
		job = func(ctx context.Context) error { return d.writeRangeInGroup(ctx, call) }
	case replica.CallReconcile:
		return d.full.ReconcileInStages(s, &call.Reconciliation)
	default:
		return nil
	}
	return []lockstep.Job{job}
}

// writeInGroup stores the state first. The group's first batch of statements then locks all states in the order of their
// names, so that two tasks can't deadlock on them.
func (d *Dialect) writeInGroup(ctx context.Context, s *replica.Step, all []*replica.Batch) error {
	return d.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := d.StoreState(ctx, tx, s); err != nil {
			return err
		}
		if err := d.writer.EnsureKeyFor(ctx, s, all); err != nil {
			return err
		}
		return d.writer.WriteBatches(ctx, tx, s.Table, all)
	})
}

// writeRangeInGroup stores a whole range. If the table has the range already, this fails, and the usual writer then skips it.
func (d *Dialect) writeRangeInGroup(ctx context.Context, call *replica.Call) error {
	t := call.Load.Table
	defer d.Cache.Layouts.Set(d.NameOf(t), nil) // a session loads any number of tables, so the cache would grow without limit

	return d.InTransaction(ctx, func(tx *batches.Transaction) error {
		for _, b := range call.Batches {
			if err := d.writer.WriteBatch(ctx, tx, t, b); err != nil {
				return err
			}
		}
		if err := tx.ExecAll(ctx, commitToDisk); err != nil {
			return err
		}
		if err := d.writer.CheckLoad(ctx, tx, call.Load); err != nil {
			return err
		}
		return d.writer.RecordRange(ctx, tx, call.Load, call.Range)
	})
}

// groupLimits keep a table that is locked or slow from holding up its group. It tries again alone, with the usual limits.
const groupLimits = "SELECT set_config('lock_timeout', '100ms', true), set_config('statement_timeout', '2s', true)"

// runTogether runs jobs in one transaction of PostgreSQL, with shared round trips. That is the shared transaction of ctx, or else one
// that it commits. It returns the error of each job. One that has failed has had no effect, and does not keep the rest from being done.
func (d *Dialect) runTogether(ctx context.Context, jobs []lockstep.Job) (failures []error, _ error) {
	const maxAttempts = 4
	jobs, failures = slices.Clone(jobs), make([]error, len(jobs))

	for attempt := 1; slices.Contains(failures, nil); attempt++ {
		errs, err := d.attemptTogether(ctx, jobs)
		if err != nil || errors.Join(errs...) == nil {
			return failures, d.Explain(err)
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
func (d *Dialect) attemptTogether(ctx context.Context, jobs []lockstep.Job) ([]error, error) {
	if tx := store.SharedTransactionOf(ctx); tx != nil {
		const savepoint = "SAVEPOINT " + store.OwnPrefix + "group"
		errs, err := tx.RunGroup(ctx, []string{savepoint}, jobs)
		switch {
		case err != nil:
			return nil, err
		case errors.Join(errs...) != nil:
			return errs, tx.ExecAll(ctx, "ROLLBACK TO "+savepoint+"; RELEASE "+savepoint)
		}
		return errs, tx.ExecAll(ctx, "RELEASE "+savepoint)
	}
	return d.commitTogether(ctx, jobs)
}

// commitTogether runs jobs in a new transaction. Its beginning and its settings travel with their first statements, since a
// small write would otherwise spend two of five round trips on those.
func (d *Dialect) commitTogether(ctx context.Context, jobs []lockstep.Job) ([]error, error) {
	conn, err := d.DB.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()

	settings, err := d.settingsFor(ctx, conn)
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

// tablesPerGroup bounds the locks of one transaction.
const tablesPerGroup = 128

// EachGrouped repeats the jobs that have failed in a group, since tables can get in each other's way there.
func (d *Dialect) EachGrouped(ctx context.Context, count int, job store.IndexedJob) error {
	if count < 2 {
		return d.EachOverlapped(ctx, count, job)
	}

	var left []int
	for first := 0; first < count; first += tablesPerGroup {
		jobs := make([]lockstep.Job, min(tablesPerGroup, count-first))
		for i := range jobs {
			jobs[i] = func(ctx context.Context) error { return job(ctx, first+i) }
		}

		failures, err := d.runTogether(ctx, jobs)
		for i := range jobs {
			if err != nil || failures[i] != nil {
				left = append(left, first+i)
			}
		}
	}
	return d.EachOverlapped(ctx, len(left), func(ctx context.Context, i int) error { return job(ctx, left[i]) })
}

// tryEach is like [store.TrySavepoint] for each of some changes in PostgreSQL, in their order. It sends their statements together,
// and finds the refused changes by bisection. It returns a cause or nil for each change.
func tryEach(ctx context.Context, tx *batches.Transaction, changes [][]string) (causes []error, _ error) {
	if len(changes) == 0 {
		return nil, nil
	}

	script := strings.Join(slices.Concat(changes...), ";\n")
	cause, err := store.TrySavepoint(ctx, tx, func() error { return tx.ExecAll(ctx, script) })
	if cause == nil || len(changes) == 1 {
		return slices.Repeat([]error{cause}, len(changes)), err
	}

	for half := range slices.Chunk(changes, (len(changes)+1)/2) {
		ofHalf, err := tryEach(ctx, tx, half)
		if err != nil {
			return nil, err
		}
		causes = append(causes, ofHalf...)
	}
	return causes, nil
}

// CheckQuick returns errSlowStep if a member of a group has a large table.
func (d *Dialect) CheckQuick(ctx context.Context, t *replica.Table) error {
	const query = `SELECT 'large' FROM (SELECT to_regclass($1) UNION SELECT relid FROM pg_partition_tree(to_regclass($1))) AS t (id)
		HAVING sum(pg_relation_size(id)) > 2 << 20`
	if !lockstep.IsMember(ctx) {
		return nil
	}

	large, err := sqldb.Texts(ctx, d.DB, query, d.Quoted(t))
	if len(large) > 0 {
		return errSlowStep
	}
	return err
}
