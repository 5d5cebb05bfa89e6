package sqltarget

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

var _ replica.Remover = sessionTarget{}

// RemoveRows implements [replica.Remover]. Each write of the task updates the table's state, so a lock on that keeps
// it out.
func (t sessionTarget) RemoveRows(ctx context.Context, r *replica.Removal) error {
	if t.DB.Dialect == sqldb.SQLite { // the recheck reads beside the transaction
		t.DB.SetMaxOpenConns(2)
	}

	return t.InTransaction(ctx, func(tx *batches.Transaction) error {
		lock := "UPDATE " + t.StateTable(r.Table.Name) + " SET revision = revision WHERE name = " + t.DB.Dialect.Param(1)
		if _, err := tx.ExecContext(ctx, lock, t.SpellingOf(r.Table.Name)); err != nil {
			return err
		}

		keys, err := r.Recheck(ctx)
		if err != nil || len(keys.Rows) == 0 {
			return err
		}
		return t.writeBatch(ctx, tx, r.Table, keys)
	})
}
