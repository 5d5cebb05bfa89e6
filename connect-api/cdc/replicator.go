package cdc

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/wait"
)

// Replicator sends table streams (package tablestream) in the place of events. A source tells it what happens to its tables.
// It passes that on to the pipeline engine, which applies the rules, keeps the identities of tables and columns, loads tables, and
// answers barriers. It belongs to the driver's goroutine.
//
// What a source says takes effect when it moves on to the next change or transaction. So a table that is dropped and created
// in one statement is only loaded again.
type Replicator struct {
	driver  *Driver
	engine  *source.Engine
	runJobs func(context.Context, Snapshot) error // of the engine's loader
}

// Replicator returns the replicator of the task, or nil without replica.enabled.
func (d *Driver) Replicator() *Replicator {
	return d.out.replicator
}

// At says where in the log the following changes and versions are: in the transaction at a place, and at an index that grows
// within it. Both must be the same whenever the log is read. Each change needs an index of its own, below 2^60.
func (r *Replicator) At(place sourcedb.Place, index uint64, committed time.Time) {
	r.engine.Changes().At(place, index, committed)
}

// Known returns the last version of the table with a number, or if that is 0 with a name. It has no Table.
func (r *Replicator) Known(id sourcedb.TableID, number uint32) (v sourcedb.Version, isKnown bool) {
	return r.engine.Tables.Known(id.TableName(), number)
}

// Wants reports whether the changes of a table are sent. The source need not read the others, since a load follows.
func (r *Replicator) Wants(id sourcedb.TableID, number uint32) bool {
	return r.engine.Streams().Wants(id.TableName(), number)
}

// NeedsWholeRows reports whether the source should fetch the values that the log has left out of an update. It must do so
// in any case if the key has changed.
func (r *Replicator) NeedsWholeRows(id sourcedb.TableID, number uint32) bool {
	return r.engine.Streams().NeedsWholeRows(id.TableName(), number)
}

// Define sets the version that a captured table has from now on, and reports whether that is another one. A table that is
// not known yet gets a load.
func (r *Replicator) Define(v sourcedb.Version) (isChanged bool) {
	return r.engine.Tables.Define(v)
}

// Rename says that a table without a number has another name, which is captured too. Define must follow.
func (r *Replicator) Rename(from, to sourcedb.TableID) {
	r.engine.Tables.Rename(from.TableName(), to.TableName())
}

// Drop says that a table is gone, or no longer captured.
func (r *Replicator) Drop(id sourcedb.TableID, number uint32) {
	r.engine.Tables.Drop(id.TableName(), number)
}

// DropUnless drops all tables but those that are still there.
func (r *Replicator) DropUnless(isThere func(id sourcedb.TableID, number uint32) bool) {
	for id, number := range r.Tables() {
		if !isThere(id, number) {
			r.Drop(id, number)
		}
	}
}

// Tables returns the names and numbers of the tables that are not dropped.
func (r *Replicator) Tables() iter.Seq2[sourcedb.TableID, uint32] {
	return func(yield func(sourcedb.TableID, uint32) bool) {
		for _, t := range r.engine.Tables.All() {
			if !yield(t.ID, t.Number) {
				return
			}
		}
	}
}

// ForgetNumbers drops all tables for good. It is for another database, in which their numbers may mean other tables. Those that
// get their names take over their masks.
func (r *Replicator) ForgetNumbers() {
	r.engine.Tables.ForgetNumbers()
}

// MarkUnknown drops the changes of a captured table until a snapshot has defined and loaded the table. A source calls it
// when it does not know the table's definition, or whether the table exists.
func (r *Replicator) MarkUnknown(id sourcedb.TableID, number uint32) {
	r.engine.Tables.MarkUnknown(id.TableName(), number)
}

// Resync is like [Replicator.MarkUnknown] for a table that is defined, but the status shows the given reason.
func (r *Replicator) Resync(id sourcedb.TableID, reason string) {
	r.engine.Resync(id.TableName(), reason)
}

// Invalidate says that the stream lacks changes of a table. Its sinks then ask for a load.
func (r *Replicator) Invalidate(id sourcedb.TableID, number uint32, reason string) {
	r.engine.Streams().Invalidate(id.TableName(), number, reason)
}

// InvalidateAll is like Invalidate for all tables.
func (r *Replicator) InvalidateAll(reason string) {
	r.engine.Streams().InvalidateAll(reason)
}

// Rewrite is like Invalidate for a statement that the log has no changes for, such as DROP PARTITION. It leaves no gap in a history.
func (r *Replicator) Rewrite(id sourcedb.TableID, number uint32, reason string) {
	r.engine.Streams().Rewrite(id.TableName(), number, reason)
}

// Fail says that a table can't be read. Its changes are dropped, and a load is tried with exponential backoff. statement is
// what a user can run about it, or empty.
func (r *Replicator) Fail(id sourcedb.TableID, number uint32, cause error, statement string) {
	r.engine.Streams().Fail(id.TableName(), number, cause, statement)
}

// LoseLog reloads all tables, because the changes after the task's position can't be read. The source must then
// forget its position, so that it is asked for a first snapshot.
func (r *Replicator) LoseLog(reason string) {
	r.engine.LoseLog(reason)
}

// AwaitAcceptance is for a database that looks restored or replaced. A load would destroy what may be the last good copy, so
// all tables are paused. It waits some seconds for a user to accept the database, and reports whether one has. If so, the
// source calls LoseLog, and otherwise it looks at the database again.
func (r *Replicator) AwaitAcceptance(ctx context.Context, reason string) (bool, error) {
	const patience = 5 * time.Second
	statuses := r.engine.Statuses
	statuses.ShowReplacement(reason)

	for started := time.Now(); !statuses.IsReplacementAccepted() && time.Since(started) < patience; {
		if !wait.Sleep(ctx, idleWait) {
			return false, ctx.Err()
		}
		if err := r.driver.signals.handleTopic(); err != nil {
			return false, err
		}
	}
	return statuses.IsReplacementAccepted(), nil
}

// Jobs returns a copy of the jobs of the loads that are queued.
func (r *Replicator) Jobs() Jobs {
	r.engine.Settle()
	return slices.Clone(r.driver.state.ConsistentJobs)
}

// LoadsRanges reports whether tables are loaded in ranges. A snapshot then needs no readers, and need not be exact.
func (r *Replicator) LoadsRanges() bool {
	d := r.driver
	return d.options.ReadsRanges && d.settings.Loads == streamspec.InRanges && !d.settings.SendsEvents
}

// IsLoading reports whether a table has a load that is queued or running.
func (r *Replicator) IsLoading(id sourcedb.TableID) bool {
	return r.engine.Loads().IsLoading(id.TableName())
}

// SetLoadsWaiting shows in the status of the tables what their queued loads wait for, such as "the end of transaction 7". With an
// empty text they wait for nothing.
func (r *Replicator) SetLoadsWaiting(reason string) {
	r.engine.Statuses.SetLoadsWaiting(reason)
}

// ShowOmissions replaces the list of what the source does not send. The status and the reports of verify name each entry.
func (r *Replicator) ShowOmissions(all []sourcedb.Omission) {
	r.engine.Omissions.Show(slices.Clone(all))
}

// NoteAltered is called for a statement that renames a table, or that may change its indexes, constraints or defaults.
func (r *Replicator) NoteAltered(id sourcedb.TableID) {
	r.engine.Structures.NoteAltered(id.TableName())
}

// SetForeignKeys replaces the foreign keys whose effects the log lacks. The worker then repairs those effects.
func (r *Replicator) SetForeignKeys(keys []sourcedb.ForeignKey) {
	r.engine.Cascades.SetForeignKeys(keys)
}

// RepairOnlyDocuments says that the source itself sends the rows that those foreign keys change in tables.
func (r *Replicator) RepairOnlyDocuments() {
	r.engine.Cascades.RepairsOnlyDocuments = true
}

// NoteMigrated says that an online migration has replaced a table by a copy that should have the same rows. The table is
// verified while it streams, or else resynced. Define must follow.
func (r *Replicator) NoteMigrated(id sourcedb.TableID) {
	r.engine.Loads().NoteMigrated(id.TableName())
}

// Recheck queues a verification of a whole table, in which a foreign key may have changed any row.
func (r *Replicator) Recheck(id sourcedb.TableID) {
	r.engine.Cascades.Recheck(id.TableName())
}

// IsParent reports whether a table is the parent of a foreign key from SetForeignKeys.
func (r *Replicator) IsParent(id sourcedb.TableID) bool {
	return r.engine.Cascades.IsParent(id.TableName())
}

// MissChanges queues a verification of the children of a table whose changes the source could not pass on.
// The table need not be captured. The operation is zero if it is not known.
func (r *Replicator) MissChanges(id sourcedb.TableID, operation sourcedb.Operation) {
	r.engine.Cascades.MissChanges(id.TableName(), operation)
}

// KeyFunc appends the key that a row has in its replicated table. isSent is false if the rule's filter leaves the row out.
type KeyFunc func(dst []byte, row *sourcedb.Row) (key []byte, isSent bool, err error)

// KeyOf returns the columns of a table's key after the rules, and a function that encodes it. Both are nil if the table has no
// key, or is not replicated.
func (r *Replicator) KeyOf(id sourcedb.TableID) (columns []string, encode KeyFunc) {
	return r.engine.Streams().KeyOf(id.TableName())
}

// AddRows sends rows as the inserts of one transaction at the task's place, and counts them. The task must move to a later place
// afterwards, also after an error.
func (r *Replicator) AddRows(ctx context.Context, read sourcedb.ReadFunc) (rows uint64, err error) {
	defer r.engine.EndTransaction()
	place, now, out := r.driver.db.(sourcedb.Placer).Place(), time.Now(), r.driver.out

	err = read(ctx, func(t *sourcedb.Table, row *sourcedb.Row) error {
		r.At(place, rows, now)
		out.AddChange(&sourcedb.Change{Table: t, Operation: sourcedb.Create, After: row})
		rows++
		return out.FlushIfFull(ctx)
	})
	return rows, err
}

// RewritePartitions is like [Replicator.Rewrite], but the sinks ask only for the rows within the bounds of some partitions.
// The scans of a source that calls it must be [sourcedb.Confiner]s.
func (r *Replicator) RewritePartitions(id sourcedb.TableID, number uint32, c sourcedb.PartitionChange) {
	r.engine.Streams().RewritePartitions(id.TableName(), number, c)
}

// AwaitSnapshot has a snapshot define a table before any more of its rows are read. Unlike [Replicator.MarkUnknown], it neither drops
// changes nor causes a load. It reports false, and does nothing, if the table can only be loaded whole.
func (r *Replicator) AwaitSnapshot(id sourcedb.TableID, number uint32) bool {
	return r.engine.Streams().AwaitSnapshot(id.TableName(), number)
}
