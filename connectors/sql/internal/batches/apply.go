package batches

import (
	"context"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// CanRollBack reports whether all tables of the changes have transactions.
func CanRollBack(changes []*Change) bool {
	return !slices.ContainsFunc(changes, func(c *Change) bool { return !c.Table.Description.HasTransactions })
}

// ApplyAndCheck writes changes in few statements, and then checks that their tables are as the task knows them.
func (b *Batch) ApplyAndCheck(ctx context.Context, tx *Transaction, changes []*Change) error {
	if err := b.apply(ctx, tx, changes); err != nil {
		return err
	}
	return b.CheckUnchanged(ctx, tx)
}

func (b *Batch) apply(ctx context.Context, tx *Transaction, changes []*Change) error {
	for _, s := range b.Plan(b.db.Dialect, changes) {
		if err := b.execute(ctx, tx, s); err != nil {
			return err
		}
	}
	return nil
}

// Bisect applies all changes that the database accepts, and sets the error of the others. The halves keep their order,
// so a change that needs an earlier one, as for a unique key or a foreign key, does not fail.
func (b *Batch) Bisect(ctx context.Context, tx *Transaction, changes []*Change) error {
	if failed := b.StoppingChange(); failed != nil && len(changes) > 0 && failed.Place < changes[0].Place {
		return nil
	}
	if len(changes) <= 1 || CanRollBack(changes) {
		err := b.applyOrUndo(ctx, tx, changes)
		if !table.IsRejection(err) {
			return err
		}
		if len(changes) == 1 {
			changes[0].Err = err
			return nil
		}
	}

	half := len(changes) / 2
	if err := b.Bisect(ctx, tx, changes[:half]); err != nil {
		return err
	}
	return b.Bisect(ctx, tx, changes[half:])
}

// applyOrUndo is like apply. After the error of a record, the transaction is as it was before.
func (b *Batch) applyOrUndo(ctx context.Context, tx *Transaction, changes []*Change) error {
	if !CanRollBack(changes) { // MySQL with GTIDs refuses a savepoint then
		return b.apply(ctx, tx, changes)
	}

	set, undo, release := statements.Savepoint(b.db.Dialect)
	if _, err := tx.ExecContext(ctx, set); err != nil {
		return err
	}

	refusal := b.apply(ctx, tx, changes)
	if refusal != nil && !table.IsRejection(refusal) {
		return refusal
	}
	if refusal != nil {
		_, err := tx.ExecContext(ctx, undo)
		if err != nil && b.db.Dialect == sqldb.SQLite && ctx.Err() == nil {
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

// CheckConstraints makes PostgreSQL check the deferred constraints now, and after each further statement.
func (b *Batch) CheckConstraints(ctx context.Context, tx *Transaction) error {
	if b.db.Dialect != sqldb.PostgreSQL {
		return nil
	}
	_, err := tx.ExecContext(ctx, "SET CONSTRAINTS ALL IMMEDIATE")
	return b.blameRows(err)
}

// CheckUnchanged returns an error if somebody else has altered one of the tables in the batch.
func (b *Batch) CheckUnchanged(ctx context.Context, q sqldb.Querier) error {
	for _, target := range b.Tables() {
		if err := target.CheckUnchanged(ctx, b.db, q); err != nil {
			return err
		}
	}
	return nil
}
