package sqltarget

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// PostgreSQL builds an index faster at once than row by row. So a large load goes into a table without its primary key.
// Only the catalog says whether the key is there, so any task can add it.

// postponeKey drops the primary key of an empty table in PostgreSQL.
func (r *Target) postponeKey(ctx context.Context, t *replica.Table) error {
	const query = "SELECT conname FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p' AND pg_relation_size(conrelid) = 0"
	if r.DB.Dialect != sqldb.PostgreSQL || t.IsStaged || t.IsPrepared { // a swap reads the key of the staging table
		return nil
	}

	r.Cache.HasKey.Set(r.NameOf(t), false)
	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		names, err := sqldb.Texts(ctx, tx, query, r.Quoted(t))
		if err != nil || len(names) == 0 {
			return err
		}
		return tx.ExecAll(ctx, "ALTER TABLE "+r.Quoted(t)+" DROP CONSTRAINT "+r.DB.Dialect.Quote(names[0][0]))
	})
}

// ensureKeyFor calls ensureKey, unless a write only appends rows of a load.
func (r *Target) ensureKeyFor(ctx context.Context, s *replica.Step, all []*replica.Batch) error {
	isComplete := !s.IsLoading && !s.Table.IsStaged
	if isComplete || slices.ContainsFunc(all, func(b *replica.Batch) bool { return b.Op != replica.Append }) {
		return r.ensureKey(ctx, s.Table)
	}
	return nil
}

// sortMemory lets a transaction sort a key in memory, unless the server has another setting than the default of 64 MB. Only one
// at a time gets so much.
const sortMemory = `SELECT set_config(name, '256MB', true) FROM pg_settings
WHERE name = 'maintenance_work_mem' AND source = 'default' AND (SELECT pg_try_advisory_xact_lock(hashtext('penstock sorts')))`

// ensureKey adds the primary key to a table in PostgreSQL that lacks it, and then also the index of its hashes.
func (r *Target) ensureKey(ctx context.Context, t *replica.Table) error {
	const query = `SELECT relname FROM pg_class c WHERE oid = to_regclass($1) AND relkind = 'r'
		AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p')`
	name := r.NameOf(t)
	if r.DB.Dialect != sqldb.PostgreSQL || r.Cache.HasKey.Get(name) || t.IsPrepared && !t.IsStaged {
		return nil
	}
	if r.OmitsRowNumbers(t) || r.AddsRows() && !r.HasServers { // nothing looks its rows up
		return nil
	}

	err := r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if keyless, err := sqldb.Texts(ctx, tx, query, r.Quoted(t)); err != nil || len(keyless) == 0 {
			return err
		}
		if lockstep.IsMember(ctx) {
			return store.ErrSlowStep
		}
		if err := tx.ExecAll(ctx, "LOCK TABLE "+r.Quoted(t), sortMemory); err != nil {
			return err
		}
		if keyless, err := sqldb.Texts(ctx, tx, query, r.Quoted(t)); err != nil || len(keyless) == 0 {
			return err // another writer may have added it meanwhile
		}

		r.Cache.Layouts.Clear()
		if err := tx.ExecAll(ctx, "ALTER TABLE "+r.Quoted(t)+" ADD "+r.PrimaryKey(t)); err != nil {
			return err
		}
		return r.ensureHashIndex(ctx, tx, t)
	})

	// The write that notes the need for a load must not fail in the same way. That load brings the key.
	const uniqueViolation, notNullViolation, undefinedColumn = "23505", "23502", "42703"
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && (e.Code == uniqueViolation || e.Code == notNullViolation || e.Code == undefinedColumn) {
		r.Cache.HasKey.Set(name, true)
		return fmt.Errorf("%w: its primary key can't be added: %s", replica.ErrNeedsLoad, e.Message)
	}
	if err == nil {
		r.Cache.HasKey.Set(name, true)
	}
	return err
}

func (r *Target) ensureHashIndex(ctx context.Context, tx *batches.Transaction, t *replica.Table) error {
	hash := t.ColumnWith(replica.RoleHash)
	if hash == nil {
		return nil
	}

	query := `SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0]
		WHERE indrelid = $1::regclass AND attname = $2`
	args := []any{r.Quoted(t), hash.Name}
	switch name := r.NameOf(t); {
	case r.DB.Dialect == sqldb.SQLite:
		query = "SELECT c.name FROM pragma_index_list(?) i, pragma_index_info(i.name) c WHERE c.seqno = 0 AND c.name = ?"
		args = []any{name.Table, hash.Name}
	case r.DB.Dialect.IsMySQL():
		query = "SELECT column_name FROM information_schema.statistics WHERE " + store.MySQLTable +
			" AND seq_in_index = 1 AND column_name = ?"
		args = []any{name.Catalog, name.Table, hash.Name}
	}

	indexes, err := sqldb.Texts(ctx, tx, query, args...)
	if err != nil || len(indexes) > 0 {
		return err
	}
	if r.DB.Dialect == sqldb.PostgreSQL { // without statistics, each lookup of some hashes would scan the table
		return tx.ExecAll(ctx, r.CreateHashIndex(t), "ANALYZE "+r.Quoted(t)+" ("+r.DB.Dialect.Quote(hash.Name)+")")
	}
	return tx.ExecAll(ctx, r.CreateHashIndex(t))
}
