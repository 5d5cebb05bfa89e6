package sink

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/batches"
)

// PostgreSQL builds an index faster at once than row by row. So a large first load goes into a table without its primary key.
// Only the catalog says whether the key is there, so any task can add it.

// postponeKey drops the primary key of an empty table in PostgreSQL.
func (r *replicaTarget) postponeKey(ctx context.Context, t *replica.Table) error {
	const query = "SELECT conname FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p' AND pg_relation_size(conrelid) = 0"
	if r.db.Dialect != sqldb.PostgreSQL || t.IsStaged || t.IsPrepared { // a swap reads the key of the staging table
		return nil
	}

	delete(r.hasKey, r.nameOf(t))
	return r.inTransaction(ctx, func(tx *batches.Transaction) error {
		names, err := sqldb.Texts(ctx, tx, query, r.quoted(t))
		if err != nil || len(names) == 0 {
			return err
		}
		return tx.ExecAll(ctx, "ALTER TABLE "+r.quoted(t)+" DROP CONSTRAINT "+r.db.Dialect.Quote(names[0][0]))
	})
}

// ensureKey adds the primary key to a table in PostgreSQL that lacks it.
func (r *replicaTarget) ensureKey(ctx context.Context, t *replica.Table) error {
	const query = `SELECT relname FROM pg_class c WHERE oid = to_regclass($1) AND relkind = 'r'
		AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p')`
	name := r.nameOf(t)
	if r.db.Dialect != sqldb.PostgreSQL || r.hasKey[name] || t.IsPrepared {
		return nil
	}

	err := r.inTransaction(ctx, func(tx *batches.Transaction) error {
		keyless, err := sqldb.Texts(ctx, tx, query, r.quoted(t))
		if err != nil || len(keyless) == 0 {
			return err
		}
		clear(r.layouts)
		return tx.ExecAll(ctx, "ALTER TABLE "+r.quoted(t)+" ADD "+r.primaryKey(t))
	})

	// The write that notes the need for a load must not fail in the same way. That load brings the key.
	const uniqueViolation, notNullViolation, undefinedColumn = "23505", "23502", "42703"
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && (e.Code == uniqueViolation || e.Code == notNullViolation || e.Code == undefinedColumn) {
		r.hasKey[name] = true
		return fmt.Errorf("%w: its primary key can't be added: %s", replica.ErrNeedsLoad, e.Message)
	}
	r.hasKey[name] = err == nil
	return err
}
