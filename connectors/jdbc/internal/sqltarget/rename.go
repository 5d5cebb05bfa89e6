package sqltarget

import (
	"context"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// Copying the rows of a large staging table takes as long as loading them, and leaves the table twice its size. So in
// PostgreSQL the staging table takes the table's name instead, with a copy of its indexes and grants. But views, triggers
// and most other objects belong to a table whatever its name is. A table that has any of those gets a copy of the rows,
// as does one that a reader keeps locked.

// minRenamedBytes is the size of a staging table from which a rename is worth its exclusive lock.
const minRenamedBytes = 8 << 20

// renameableQuery selects a row if the staging table $2 has at least $3 bytes, and the table $1 has only indexes and
// grants of a user.
const renameableQuery = `
SELECT 'yes' FROM pg_class t JOIN pg_namespace s ON s.oid = t.relnamespace, pg_class n
WHERE t.oid = $1::regclass AND n.oid = $2::regclass AND pg_table_size(n.oid) >= $3
	AND (t.relkind, t.relowner, t.relam, t.reltablespace, t.relpersistence, t.relreplident, t.relrowsecurity, t.relforcerowsecurity)
		= (n.relkind, n.relowner, n.relam, n.reltablespace, n.relpersistence, n.relreplident, false, false)
	AND t.reloptions IS NULL
	AND NOT EXISTS (SELECT FROM aclexplode(t.relacl) WHERE grantor <> t.relowner)
	AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = t.oid)
	AND NOT EXISTS (SELECT FROM pg_seclabel WHERE objoid = t.oid)
	AND NOT EXISTS (SELECT FROM pg_description WHERE objoid = t.oid)
	AND NOT EXISTS (SELECT FROM pg_publication_tables WHERE schemaname = s.nspname AND tablename = t.relname)
	AND NOT EXISTS (
		SELECT FROM pg_attribute a JOIN pg_type y ON y.oid = a.atttypid WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped
			AND (attacl IS NOT NULL OR attoptions::text LIKE '%n_distinct%' OR attstattarget >= 0
				OR attstorage <> typstorage OR attcollation <> typcollation))
	AND NOT EXISTS (
		SELECT FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = t.oid
			AND (indisclustered OR NOT indisvalid OR i.reltablespace <> t.reltablespace
				OR obj_description(i.oid, 'pg_class') IS NOT NULL))
	AND NOT EXISTS (
		SELECT FROM pg_depend WHERE refclassid = 'pg_class'::regclass AND refobjid = t.oid AND deptype <> 'i'
			AND NOT (classid = 'pg_class'::regclass AND objid IN (SELECT indexrelid FROM pg_index WHERE indrelid = t.oid))
			AND NOT (classid = 'pg_constraint'::regclass
				AND objid IN (SELECT oid FROM pg_constraint WHERE conrelid = t.oid AND contype IN ('p', 'n'))))`

// indexesQuery selects for each index of a table its name, its kind, and the part of its definition that follows the
// table's name.
const indexesQuery = `
SELECT i.relname, CASE WHEN indisprimary THEN 'PRIMARY' ELSE kind END,
	substr(pg_get_indexdef(i.oid), length(format('CREATE %sINDEX %I ON %I.%I ', kind, i.relname, s.nspname, t.relname)))
FROM pg_index JOIN pg_class i ON i.oid = indexrelid JOIN pg_class t ON t.oid = indrelid
	JOIN pg_namespace s ON s.oid = t.relnamespace,
	LATERAL (SELECT CASE WHEN indisunique THEN 'UNIQUE ' ELSE '' END) AS k (kind)
WHERE indrelid = $1::regclass`

// swapInPostgreSQL renames the staging table if it can, and otherwise copies its rows.
func (s swap) swapInPostgreSQL(ctx context.Context, present *catalog.Table) error {
	if err := s.tx.ExecAll(ctx, "SAVEPOINT "+store.OwnPrefix+"swap"); err != nil {
		return err
	}
	isRenamed, err := s.renameInPostgreSQL(ctx, present)
	if isRenamed && err == nil || sqldb.Classify(err) == sqldb.Away || ctx.Err() != nil {
		return err
	}

	// After any other error the copy either works, or explains what is in the way.
	if err := s.tx.ExecAll(ctx, "ROLLBACK TO SAVEPOINT "+store.OwnPrefix+"swap"); err != nil {
		return err
	}
	return s.replaceRows(ctx)
}

// renameInPostgreSQL reports whether it has replaced the table by its staging table.
func (s swap) renameInPostgreSQL(ctx context.Context, present *catalog.Table) (bool, error) {
	if isAllowed, err := s.mayRename(ctx, present); !isAllowed {
		return false, err
	}

	indexes, err := sqldb.Texts(ctx, s.tx, indexesQuery, s.live)
	if err != nil {
		return false, err
	}
	isOfHashes := func(index []string) bool { return strings.HasPrefix(index[0], store.OwnPrefix) && index[1] == "" }
	indexes = slices.DeleteFunc(indexes, isOfHashes)
	if len(s.alterations) > 0 && slices.ContainsFunc(indexes, func(index []string) bool { return index[1] != "PRIMARY" }) {
		return false, nil // their definitions name the old columns
	}
	renames, err := s.copyIndexes(ctx, indexes)
	if err != nil {
		return false, err
	}

	// New readers queue behind the lock, so it must not wait for long.
	if err := s.tx.ExecAll(ctx, "SET LOCAL lock_timeout = '2s'", "LOCK TABLE "+s.live+" IN ACCESS EXCLUSIVE MODE"); err != nil {
		return false, err
	}
	if isAllowed, err := s.mayRename(ctx, present); !isAllowed { // the indexes may have taken hours
		return false, err
	}
	grants, err := sqldb.Texts(ctx, s.tx, store.GrantsQuery, s.live, s.staged)
	if err != nil {
		return false, err
	}

	replace := []string{"DROP TABLE " + s.live, "ALTER TABLE " + s.staged + " RENAME TO " + s.DB.Dialect.Quote(s.Table.Name.Table)}
	return true, s.tx.ExecAll(ctx, slices.Concat(slices.Concat(grants...), replace, renames)...)
}

// mayRename reports whether a rename is worth it, and loses nothing that a user has added. If so, it has locked the table
// against new indexes, columns and triggers.
func (s swap) mayRename(ctx context.Context, present *catalog.Table) (bool, error) {
	isOfUser := func(c sqldb.Column) bool {
		return !slices.ContainsFunc(s.From.Columns, func(own replica.Column) bool { return own.Name == c.Name })
	}
	if s.From == nil || slices.ContainsFunc(present.Description.Columns, isOfUser) {
		return false, nil
	}

	found, err := sqldb.Texts(ctx, s.tx, renameableQuery, s.live, s.staged, s.minRenamedBytes)
	if err != nil || len(found) == 0 {
		return false, err
	}
	err = s.tx.ExecAll(ctx, "LOCK TABLE "+s.live+" IN SHARE ROW EXCLUSIVE MODE", "LOCK TABLE "+s.staged+" IN ACCESS EXCLUSIVE MODE")
	return err == nil, err
}

// copyIndexes gives the staging table some indexes from indexesQuery. It returns the statements that later give them
// their names.
func (s swap) copyIndexes(ctx context.Context, indexes [][]string) (renames []string, err error) {
	own, err := sqldb.Texts(ctx, s.tx, indexesQuery, s.staged)
	if err != nil {
		return nil, err
	}

	for _, index := range indexes {
		name, kind, definition, copied := index[0], index[1], index[2], store.NewIndexName()
		if kind != "PRIMARY" {
			err = s.tx.ExecAll(ctx, "CREATE "+kind+"INDEX "+copied+" ON "+s.staged+definition)
		} else if at := slices.IndexFunc(own, func(index []string) bool { return index[1] == kind }); at >= 0 {
			copied = own[at][0]
		}
		if err != nil {
			return nil, err
		}

		quoted := s.DB.Dialect.QuoteTable(sqldb.TableName{Schema: s.Table.Name.Namespace, Table: copied})
		renames = append(renames, "ALTER INDEX "+quoted+" RENAME TO "+s.DB.Dialect.Quote(name))
	}
	return renames, nil
}
