package sqltarget

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
)

var _ replica.Remover = sessionTarget{}

// RemoveRows implements [replica.Remover]. The task could write a removed key again between the recheck and the delete.
// Each write of the task updates the table's state, so a lock on that state keeps the task out meanwhile.
func (t sessionTarget) RemoveRows(ctx context.Context, r *replica.Removal) error {
	t.Dialect.AllowReadsBesideWrites() // for the recheck

	return t.InTransaction(ctx, func(tx *batches.Transaction) error {
		lock := "UPDATE " + t.StateTable(r.Table.Name) + " SET revision = revision WHERE name = " + t.DB.Dialect.Param(1)
		if _, err := tx.ExecContext(ctx, lock, t.SpellingOf(r.Table.Name)); err != nil {
			return err
		}

		keys, err := r.Recheck(ctx)
		if err != nil || len(keys.Rows) == 0 {
			return err
		}
		return t.WriteBatch(ctx, tx, r.Table, keys)
	})
}
