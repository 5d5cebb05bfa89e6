package sqltarget

import (
	"cmp"
	"context"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// MySQL has no batches of statements with parameters, and whole transactions have one connection. A group still brings the write of
// a table from four round trips down to one: all states are stored in one statement, and the rows by statements that stay prepared.

const (
	minMySQLGroup      = 4       // fewer tables would not make up for the group's own statements
	maxGroupStateBytes = 2 << 20 // half of the smallest usual max_allowed_packet
)

// writeGroupInMySQL makes calls of Write in the shared transaction.
func (r *Target) writeGroupInMySQL(ctx context.Context, tx *batches.Transaction, calls []*replica.Call) error {
	var group []*replica.Call
	var stateBytes int
	for _, call := range calls {
		s := call.Step
		if stateBytes += len(s.State.Data); s.State.Revision > 1 && !s.EndsRanges && stateBytes <= maxGroupStateBytes {
			group = append(group, call)
		}
	}
	if len(group) < minMySQLGroup {
		return nil
	}

	const savepoint = "SAVEPOINT " + store.OwnPrefix + "group"
	if err := tx.ExecAll(ctx, savepoint); err != nil {
		return r.Explain(err)
	}
	if failed, err := r.writeAllInMySQL(ctx, tx, group); err != nil {
		store.KeptStatementsOf(ctx).Clear()
		if store.IsTransient(ctx, err) || tx.ExecAll(ctx, "ROLLBACK TO "+savepoint) != nil {
			failed = cmp.Or(failed, group[0])
			failed.Err = r.ExplainLock(ctx, failed.Step.Table, store.ToWrite, r.Explain(err))
		}
		return nil // otherwise each table tries alone, and knows what its error means
	}

	for _, call := range group {
		call.IsDone = true
	}
	return nil
}

func (r *Target) writeAllInMySQL(
	ctx context.Context, tx *batches.Transaction, group []*replica.Call,
) (failed *replica.Call, _ error) {
	for rest := group; len(rest) > 0; { // the calls are ordered by namespace
		count := 1
		for count < len(rest) && rest[count].Step.Table.Name.Namespace == rest[0].Step.Table.Name.Namespace {
			count++
		}
		if err := r.storeStatesInMySQL(ctx, tx, rest[:count]); err != nil {
			return nil, err
		}
		rest = rest[count:]
	}

	tx.Kept = store.KeptStatementsOf(ctx)
	defer func() { tx.Kept = nil }()
	for _, call := range group {
		if err := r.writeBatches(ctx, tx, call.Step.Table, call.Batches); err != nil {
			return call, err
		}
	}
	return nil, nil
}

// storeStatesInMySQL is like StoreState for the tables of one namespace. The server locks the states in the order of their names.
func (r *Target) storeStatesInMySQL(ctx context.Context, tx *batches.Transaction, calls []*replica.Call) error {
	var states, revisions []any
	for _, call := range calls {
		name, state := r.SpellingOf(call.Step.Table.Name), call.Step.State
		states, revisions = append(states, name, string(state.Data)), append(revisions, name, state.Revision-1)
	}

	const isCurrent = "name = ? AND revision = ?"
	query := "UPDATE " + r.StateTable(calls[0].Step.Table.Name) + " FORCE INDEX (PRIMARY)" +
		" SET revision = revision + 1, state = CASE name" + strings.Repeat(" WHEN ? THEN ?", len(calls)) + " END" +
		" WHERE " + isCurrent + strings.Repeat(" OR "+isCurrent, len(calls)-1)
	result, err := tx.ExecContext(ctx, query, append(states, revisions...)...)
	if err != nil {
		return err
	}

	count, err := result.RowsAffected()
	if err == nil && count != int64(len(calls)) {
		return replica.ErrConflict
	}
	return err
}
