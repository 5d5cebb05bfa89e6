package mysql

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/rowwriter"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

func (d *Dialect) NewRangeWriter(l *replica.Load) replica.RangeWriter {
	return d.writer.NewServerRanges(l, func(_ context.Context, tx *batches.Transaction) error {
		d.allowLoadData(tx, l.Table)
		return nil
	})
}

// AllowsDirectLoad reports false for an engine that can't roll a range back, and if the server may hide triggers.
func (d *Dialect) AllowsDirectLoad(ctx context.Context, name sqldb.TableName) (bool, error) {
	const query = "SELECT 'yes' FROM information_schema.tables WHERE engine = 'InnoDB' AND " + isTable
	if isInnoDB, err := sqldb.FindsRow(ctx, d.DB, query, name.Catalog, name.Table); !isInnoDB || err != nil {
		return false, err
	}
	return d.lacksTriggers(ctx, d.DB, name, anyTrigger)
}

func (d *Dialect) OpenSpool(ctx context.Context, t *replica.Table) (replica.Spool, error) {
	if d.writer.HasSpool() {
		return nil, nil
	}
	return d.writer.NewSpool(ctx, t, func(tx *batches.Transaction) { d.allowLoadData(tx, t) })
}

// allowLoadData lets a transaction insert the rows of a table with LOAD DATA, as far as the server allows that.
func (d *Dialect) allowLoadData(tx *batches.Transaction, t *replica.Table) {
	if !d.DB.IsOceanBase() {
		tx.Loader = cmp.Or(d.loaders.Get(d.NameOf(t)), new(batches.DataLoader))
		d.loaders.Set(d.NameOf(t), tx.Loader)
	}
}

// EnsureKey has nothing to do, since each table is created with its key.
func (*Dialect) EnsureKey(context.Context, *replica.Table) error { return nil }

func (d *Dialect) IndexesInBackground() bool { return !d.DB.IsOceanBase() }

// IndexHashes needs the table to itself for a moment, at the beginning and at the end of the build. New readers queue while it
// waits for older ones, so it gives up after the shortest time that the server allows.
func (d *Dialect) IndexHashes(ctx context.Context, t *replica.Table) error {
	const query = "SELECT column_name FROM information_schema.statistics WHERE " + isTable + " AND seq_in_index = 1 AND column_name = ?"
	const duplicateKeyName = 1061
	name, hash := d.NameOf(t), t.ColumnWith(replica.RoleHash).Name

	return d.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
		if exists, err := sqldb.FindsRow(ctx, tx, query, name.Catalog, name.Table, hash); exists || err != nil {
			return err
		}
		if d.PostponesHashIndex() { // the next transaction sets the usual limit again
			if err := tx.ExecAll(ctx, "SET lock_wait_timeout = 1"); err != nil {
				return err
			}
		}

		err := tx.ExecAll(ctx, "CREATE INDEX "+hashIndex+" ON "+d.Quoted(t)+" ("+d.Quote(hash)+")")
		if serverError(err).Number == duplicateKeyName { // the server has just finished the build of a task that was killed
			return nil
		}
		return err
	})
}

func (*Dialect) InsertAll(quoted, columns string) string {
	return "INSERT INTO " + quoted + " (" + columns + ")"
}

// DropTemporary names the kind of table, since any other DROP TABLE would commit.
func (*Dialect) DropTemporary(quoted string) string {
	return "DROP TEMPORARY TABLE IF EXISTS " + quoted
}

func (d *Dialect) WriteRows(ctx context.Context, tx *batches.Transaction, t *replica.Table, l *batches.Layout, b *replica.Batch) error {
	if b.Unchanged != nil {
		return d.writeWithoutUnchanged(ctx, tx, t, l, b)
	}
	return d.writeRows(ctx, tx, t, l, rowwriter.RowsOf(b))
}

// writeRows encodes the next rows of a backlog while the server writes the last ones, since the server's one thread
// for the connection is what limits such a write.
func (d *Dialect) writeRows(ctx context.Context, tx *batches.Transaction, t *replica.Table, l *batches.Layout, rows *rowwriter.Rows) error {
	if rows.Op != replica.Upsert || len(rows.Rows) <= batches.MaxMySQLRows {
		return d.writer.RunRows(ctx, tx, l, rows)
	}

	known, err := d.writer.LayoutsOf(ctx, tx, t)
	if err != nil {
		return err
	}

	// Package batches can write consecutive keys as an update of their range, followed by an insert of the new rows. That
	// changes the order of the rows, which a further unique index might refuse.
	if !known.HasUniqueIndex && !t.IsPrepared && !d.DB.IsOceanBase() {
		tx.AllowsRanges = sync.OnceValues(func() (bool, error) { return d.lacksTriggers(ctx, tx, d.NameOf(t), beforeInsert) })
		defer func() { tx.AllowsRanges = nil }()
	}

	encoded := [...]*batches.Batch{d.writer.TakeBatch(), d.writer.TakeBatch()}
	defer d.writer.PutBatch(encoded[0])
	defer d.writer.PutBatch(encoded[1])

	const rowsAtOnce = 20 * batches.MaxMySQLRows
	var writing errgroup.Group
	for turn := 0; rows.HasMore(); turn++ {
		next := encoded[turn%len(encoded)]
		next.Reset()
		encodeErr := rowwriter.EncodeUpTo(ctx, next, l, rows, rowsAtOnce)
		if err := cmp.Or(writing.Wait(), encodeErr); err != nil {
			return err
		}
		writing.Go(func() error { return rowwriter.RunBatch(ctx, tx, next) })
	}
	return writing.Wait()
}

// These are conditions for lacksTriggers. An upsert fires the triggers of beforeInsert, and an update does not.
const anyTrigger, beforeInsert = "", " AND event_manipulation = 'INSERT' AND action_timing = 'BEFORE'"

// lacksTriggers reports whether a table is known to have no trigger that meets a condition.
func (d *Dialect) lacksTriggers(ctx context.Context, q sqldb.Querier, name sqldb.TableName, condition string) (bool, error) {
	const query = "SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ?"
	database := cmp.Or(name.Catalog, d.DB.Database())
	grants, err := sqldb.Texts(ctx, q, "SHOW GRANTS")
	if err != nil || slices.Contains(lackedPrivileges(slices.Concat(grants...), database), "TRIGGER") {
		return false, err // the server hides triggers from a user without that privilege, so the table may have some
	}

	triggers, err := sqldb.Texts(ctx, q, query+condition, database, name.Table)
	return len(triggers) == 0, err
}

// MySQL has no batches of statements with parameters, and whole transactions have one connection. A group still brings the write of
// a table from four round trips down to one: all states are stored in one statement, and the rows by statements that stay prepared.

const (
	minGroup           = 4       // fewer tables would not make up for the group's own statements
	maxGroupStateBytes = 2 << 20 // half of the smallest usual max_allowed_packet
)

// RunCalls only makes groups of the writes in a shared transaction.
func (d *Dialect) RunCalls(ctx context.Context, calls []*replica.Call, _ replica.Target) error {
	tx := store.SharedTransactionOf(ctx)
	if calls[0].Kind != replica.CallWrite || tx == nil || d.DB.IsOceanBase() {
		return nil
	}

	var group []*replica.Call
	var stateBytes int
	for _, call := range calls {
		s := call.Step
		if stateBytes += len(s.State.Data); s.State.Revision > 1 && !s.EndsRanges && stateBytes <= maxGroupStateBytes {
			group = append(group, call)
		}
	}
	if len(group) < minGroup {
		return nil
	}

	const savepoint = "SAVEPOINT " + store.OwnPrefix + "group"
	if err := tx.ExecAll(ctx, savepoint); err != nil {
		return d.Explain(err)
	}
	if failed, err := d.writeAll(ctx, tx, group); err != nil {
		store.KeptStatementsOf(ctx).Clear()
		if store.IsTransient(ctx, err) || tx.ExecAll(ctx, "ROLLBACK TO "+savepoint) != nil {
			failed = cmp.Or(failed, group[0])
			failed.Err = d.ExplainLock(ctx, failed.Step.Table, dialect.ToWrite, d.Explain(err))
		}
		return nil // after a rollback to the savepoint, the engine writes each table alone, which finds the one at fault
	}

	for _, call := range group {
		call.IsDone = true
	}
	return nil
}

func (d *Dialect) writeAll(
	ctx context.Context, tx *batches.Transaction, group []*replica.Call,
) (failed *replica.Call, _ error) {
	for rest := group; len(rest) > 0; { // the calls are ordered by namespace
		count := 1
		for count < len(rest) && rest[count].Step.Table.Name.Namespace == rest[0].Step.Table.Name.Namespace {
			count++
		}
		if err := d.storeStates(ctx, tx, rest[:count]); err != nil {
			return nil, err
		}
		rest = rest[count:]
	}

	tx.Kept = store.KeptStatementsOf(ctx)
	defer func() { tx.Kept = nil }()
	for _, call := range group {
		if err := d.writer.WriteBatches(ctx, tx, call.Step.Table, call.Batches); err != nil {
			return call, err
		}
	}
	return nil, nil
}

// storeStates is like StoreState for the tables of one namespace. The server locks the states in the order of their names.
func (d *Dialect) storeStates(ctx context.Context, tx *batches.Transaction, calls []*replica.Call) error {
	var states, revisions []any
	for _, call := range calls {
		name, state := d.SpellingOf(call.Step.Table.Name), call.Step.State
		states, revisions = append(states, name, string(state.Data)), append(revisions, name, state.Revision-1)
	}

	const isCurrent = "name = ? AND revision = ?"
	query := "UPDATE " + d.StateTable(calls[0].Step.Table.Name) + " FORCE INDEX (PRIMARY)" +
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
