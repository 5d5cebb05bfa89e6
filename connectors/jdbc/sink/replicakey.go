package sink

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/batches"
)

// PostgreSQL builds an index faster at once than row by row. So a large load goes into a table without its primary key.
// Only the catalog says whether the key is there, so any task can add it.

// minRowsWithoutKey is the size of a load in ranges from which that pays.
const minRowsWithoutKey = 10_000

// createForLoad is like createTable for the table of a step. It leaves out the indexes that can wait for the end of its ranges.
func (r *replicaTarget) createForLoad(s *replica.Step, t *replica.Table) []string {
	if r.db.Dialect != sqldb.PostgreSQL || !s.AwaitsRanges || s.ExpectedRows < minRowsWithoutKey || t.IsPrepared {
		return r.createTable(t)
	}

	var columns []string
	for i := range t.Columns {
		columns = append(columns, r.defineColumn(t, &t.Columns[i]))
	}
	return []string{"CREATE TABLE " + r.quoted(t) + " (" + strings.Join(columns, ", ") + ")"}
}

// postponeKey drops the primary key of an empty table in PostgreSQL.
func (r *replicaTarget) postponeKey(ctx context.Context, t *replica.Table) error {
	const query = "SELECT conname FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p' AND pg_relation_size(conrelid) = 0"
	if r.db.Dialect != sqldb.PostgreSQL || t.IsStaged || t.IsPrepared { // a swap reads the key of the staging table
		return nil
	}

	r.known.forgetKey(r.nameOf(t))
	return r.inTransaction(ctx, func(tx *batches.Transaction) error {
		names, err := sqldb.Texts(ctx, tx, query, r.quoted(t))
		if err != nil || len(names) == 0 {
			return err
		}
		return tx.ExecAll(ctx, "ALTER TABLE "+r.quoted(t)+" DROP CONSTRAINT "+r.db.Dialect.Quote(names[0][0]))
	})
}

// ensureKey adds the primary key to a table in PostgreSQL that lacks it, and then also the index of its hashes.
func (r *replicaTarget) ensureKey(ctx context.Context, t *replica.Table) error {
	const query = `SELECT relname FROM pg_class c WHERE oid = to_regclass($1) AND relkind = 'r'
		AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p')`
	name := r.nameOf(t)
	if r.db.Dialect != sqldb.PostgreSQL || r.known.hasKey(name) || t.IsPrepared {
		return nil
	}

	err := r.inTransaction(ctx, func(tx *batches.Transaction) error {
		if keyless, err := sqldb.Texts(ctx, tx, query, r.quoted(t)); err != nil || len(keyless) == 0 {
			return err
		}
		if err := tx.ExecAll(ctx, "LOCK TABLE "+r.quoted(t)); err != nil {
			return err
		}
		if keyless, err := sqldb.Texts(ctx, tx, query, r.quoted(t)); err != nil || len(keyless) == 0 {
			return err // another writer may have added it meanwhile
		}

		r.known.forgetLayouts()
		if err := tx.ExecAll(ctx, "ALTER TABLE "+r.quoted(t)+" ADD "+r.primaryKey(t)); err != nil {
			return err
		}
		return r.ensureHashIndex(ctx, tx, t)
	})

	// The write that notes the need for a load must not fail in the same way. That load brings the key.
	const uniqueViolation, notNullViolation, undefinedColumn = "23505", "23502", "42703"
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && (e.Code == uniqueViolation || e.Code == notNullViolation || e.Code == undefinedColumn) {
		r.known.noteKey(name)
		return fmt.Errorf("%w: its primary key can't be added: %s", replica.ErrNeedsLoad, e.Message)
	}
	if err == nil {
		r.known.noteKey(name)
	}
	return err
}

func (r *replicaTarget) ensureHashIndex(ctx context.Context, tx *batches.Transaction, t *replica.Table) error {
	const query = `SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0]
		WHERE indrelid = $1::regclass AND attname = $2`
	hash := t.ColumnWith(replica.RoleHash)
	if hash == nil {
		return nil
	}

	indexes, err := sqldb.Texts(ctx, tx, query, r.quoted(t), hash.Name)
	if err != nil || len(indexes) > 0 {
		return err
	}
	return tx.ExecAll(ctx, r.createHashIndex(t))
}
