package sink

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// maxIdleInTransaction is how long the server keeps the locks of a task that has gone silent. Its successor waits for
// them.
const maxIdleInTransaction = time.Minute

// attempt is a way to write a batch. Each one is tried if the one before has ended with the error of a record.
type attempt uint8

const (
	allAtOnce          attempt = iota
	inHalves                   // so that the records which the database refuses are found
	inHalvesUndeferred         // like inHalves, but with no constraint deferred, since one of those has failed
)

// writeBatch writes the batch in one transaction.
func (t *task) writeBatch(ctx context.Context) error {
	if len(t.batch.changes) == 0 && !t.offsets.hasMoved() {
		return nil
	}

	if err := t.awaitFailures(); err != nil { // those that the toolkit has failed
		return err
	}

	// What an engine without transactions has written can't be taken back, so it must get one row at a time.
	changes := t.batch.writableFrom(0)
	isWhole := len(changes) == len(t.batch.changes)
	if failed := t.stoppingChange(); failed != nil {
		changes = changes[:failed.place] // it is the first that has failed
	}
	if t.stream != nil {
		if err := t.finishStream(); !table.IsRejection(err) {
			return err
		}
	} else if isWhole && canRollBack(changes) {
		if err := t.write(ctx, changes, allAtOnce); !table.IsRejection(err) {
			return err
		}
	}

	if err := t.checkUnchanged(ctx, t.db); err != nil {
		return err
	}
	err := t.write(ctx, changes, inHalves)
	if table.IsRejection(err) && t.db.Dialect == sqldb.PostgreSQL {
		for _, c := range changes {
			c.err = nil // it may have been refused because of the row that breaks the deferred constraint
		}
		err = t.write(ctx, changes, inHalvesUndeferred)
	}
	if table.IsRejection(err) {
		return connectapi.DataError(errors.New(err.Error() + "; to find the record, make the constraint immediate"))
	}
	return err
}

func canRollBack(changes []*change) bool {
	return !slices.ContainsFunc(changes, func(c *change) bool { return !c.table.description.HasTransactions })
}

// write makes one attempt.
func (t *task) write(ctx context.Context, changes []*change, how attempt) error {
	err := t.transact(ctx, func(tx *transaction) error {
		tx.attempt = how
		if how == allAtOnce {
			if err := t.offsets.store(ctx, tx, nil); err != nil {
				return err
			}
			return t.applyAndCheck(ctx, tx, changes)
		}

		if how == inHalvesUndeferred {
			if err := t.checkConstraints(ctx, tx); err != nil {
				return err
			}
		}
		if err := t.bisect(ctx, tx, changes); err != nil {
			return err
		}
		if err := t.checkConstraints(ctx, tx); err != nil {
			return err
		}
		if canRollBack(changes) {
			if err := t.checkUnchanged(ctx, tx); err != nil { // I7
				return err
			}
		}
		if failed := t.stoppingChange(); failed != nil {
			return t.offsets.store(ctx, tx, t.batch.recordOf(failed))
		}
		if err := t.offsets.store(ctx, tx, nil); err != nil {
			return err
		}
		return t.reportFailures()
	})
	if err != nil {
		return err
	}

	t.offsets.confirm()
	if failed := t.stoppingChange(); failed != nil {
		t.Fail(t.batch.recordOf(failed), failed.err)
		t.batch.changes, t.hasStopped = t.batch.changes[:failed.place], true
	}
	return nil
}

// stoppingChange returns the change for which the worker will end the task, or nil. Only those before it are written.
func (t *task) stoppingChange() *change {
	if !t.endsAtFailure {
		return nil
	}
	return t.batch.firstFailure()
}

// checkConstraints makes PostgreSQL check the deferred constraints now, and after each further statement.
func (t *task) checkConstraints(ctx context.Context, tx *transaction) error {
	if t.db.Dialect != sqldb.PostgreSQL {
		return nil
	}
	_, err := tx.ExecContext(ctx, "SET CONSTRAINTS ALL IMMEDIATE")
	return t.blameRows(err)
}

func (t *task) applyAndCheck(ctx context.Context, tx *transaction, changes []*change) error {
	if err := t.apply(ctx, tx, changes); err != nil {
		return err
	}
	return t.checkUnchanged(ctx, tx) // I7
}

func (t *task) apply(ctx context.Context, tx *transaction, changes []*change) error {
	for _, s := range t.batch.plan(t.db.Dialect, changes) {
		if err := t.execute(ctx, tx, s); err != nil {
			return err
		}
	}
	return nil
}

// bisect applies all changes that the database accepts, and sets the error of the others. The halves keep their order,
// so a change that needs an earlier one, as for a unique key or a foreign key, does not fail.
func (t *task) bisect(ctx context.Context, tx *transaction, changes []*change) error {
	if failed := t.stoppingChange(); failed != nil && len(changes) > 0 && failed.place < changes[0].place {
		return nil
	}
	if len(changes) <= 1 || canRollBack(changes) {
		err := t.applyOrUndo(ctx, tx, changes)
		if !table.IsRejection(err) {
			return err
		}
		if len(changes) == 1 {
			changes[0].err = err
			return nil
		}
	}

	half := len(changes) / 2
	if err := t.bisect(ctx, tx, changes[:half]); err != nil {
		return err
	}
	return t.bisect(ctx, tx, changes[half:])
}

// applyOrUndo is like apply. After the error of a record, the transaction is as it was before.
func (t *task) applyOrUndo(ctx context.Context, tx *transaction, changes []*change) error {
	if !canRollBack(changes) { // MySQL with GTIDs refuses a savepoint then
		return t.apply(ctx, tx, changes)
	}

	set, undo, release := savepointStatements(t.db.Dialect)
	if _, err := tx.ExecContext(ctx, set); err != nil {
		return err
	}

	refusal := t.apply(ctx, tx, changes)
	if refusal != nil && !table.IsRejection(refusal) {
		return refusal
	}
	if refusal != nil {
		_, err := tx.ExecContext(ctx, undo)
		if err != nil && t.db.Dialect == sqldb.SQLite && ctx.Err() == nil {
			return connectapi.DataError(fmt.Errorf("%s. That has ended the transaction (%w), so the record can't be skipped: "+
				"let the table's constraints and triggers say ABORT, not ROLLBACK", refusal.Error(), err))
		}
		if err != nil {
			return err
		}
	}

	if release != "" {
		if _, err := tx.ExecContext(ctx, release); err != nil {
			return err
		}
	}
	return refusal
}

// savepointStatements returns the statements for a savepoint. The last one is empty if there is none.
func savepointStatements(d sqldb.Dialect) (set, undo, release string) {
	switch d {
	case sqldb.SQLServer:
		return "SAVE TRANSACTION penstock", "ROLLBACK TRANSACTION penstock", ""
	case sqldb.Oracle:
		return "SAVEPOINT penstock", "ROLLBACK TO SAVEPOINT penstock", ""
	}
	return "SAVEPOINT penstock", "ROLLBACK TO SAVEPOINT penstock", "RELEASE SAVEPOINT penstock"
}

// reportFailures fails the records that can't be written, and waits for the worker (I2).
func (t *task) reportFailures() error {
	for i := range t.batch.changes {
		if c := &t.batch.changes[i]; c.err != nil {
			t.Fail(t.batch.recordOf(c), c.err)
		}
	}
	return t.awaitFailures()
}

// awaitFailures waits until the worker has dealt with the records that have failed, unless it would end the task for them.
func (t *task) awaitFailures() error {
	if t.endsAtFailure {
		return nil
	}
	if err := t.Host.AwaitFailures(); err != nil {
		return connectapi.DataError(fmt.Errorf("waiting for the worker to deal with failed records: %w", err))
	}
	return nil
}

// transact calls work in a transaction, and commits unless it fails.
func (t *task) transact(ctx context.Context, work func(*transaction) error) error {
	conn, err := t.db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()

	tx, err := conn.BeginTx(ctx, &sql.TxOptions{Isolation: isolationOf(t.db.Dialect)})
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()

	if setup := setupOf(t.db.Dialect); setup != "" {
		if _, err := tx.ExecContext(ctx, setup); err != nil {
			return err
		}
	}
	if err := work(&transaction{Tx: tx, conn: conn}); err != nil {
		return err
	}

	if err := tx.Commit(); err != nil {
		return fmt.Errorf("committing: %w", t.blameRows(err))
	}
	return nil
}

// isolationOf returns the isolation of the task's transactions. At a stricter level, PostgreSQL would show checkUnchanged
// a table as it was when the transaction began.
func isolationOf(d sqldb.Dialect) sql.IsolationLevel {
	if d == sqldb.PostgreSQL {
		return sql.LevelReadCommitted
	}
	return sql.LevelDefault
}

// setupInPostgreSQL also makes a commit wait for the disk, if the database does not. Otherwise its crash would lose records
// that count as written.
const setupInPostgreSQL = `
SELECT set_config('idle_in_transaction_session_timeout', '%d', true),
	CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'local', true) END`

// setupOf returns the statement with which a transaction begins, or "". It sets maxIdleInTransaction.
func setupOf(d sqldb.Dialect) string {
	switch {
	case d == sqldb.PostgreSQL:
		return fmt.Sprintf(setupInPostgreSQL, maxIdleInTransaction.Milliseconds())
	case d.IsMySQL():
		return fmt.Sprintf("SET SESSION wait_timeout = %.0f", maxIdleInTransaction.Seconds())
	}
	return ""
}
