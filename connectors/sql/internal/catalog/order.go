package catalog

import (
	"context"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// A plan may only reorder and collapse changes if each affects nothing but its own row, and if keys with different
// cells belong to different rows. This file finds out whether that is so.

// PostgreSQL makes foreign keys of triggers, in both tables. Partitions may have their own.
const isLinkedInPostgreSQL = `
WITH RECURSIVE family (id) AS (
	SELECT to_regclass($1)::oid UNION SELECT inhrelid FROM pg_inherits JOIN family ON inhparent = id)
SELECT EXISTS (SELECT FROM family JOIN pg_class c ON c.oid = id
	WHERE relhasrules OR relkind = 'f' OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = id))`

// To find the keys that refer to a table, MariaDB would open all tables. It is enough that the tables which have
// those keys are linked, since one of them in a batch keeps the order of all.
const isLinkedInMySQL = `
SELECT EXISTS (SELECT 1 FROM information_schema.key_column_usage
	WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND referenced_table_name IS NOT NULL)
OR EXISTS (SELECT 1 FROM information_schema.triggers
	WHERE event_object_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND event_object_table = ?)`

// A constraint with ON CONFLICT REPLACE deletes other rows.
const isLinkedInSQLite = `
SELECT EXISTS (SELECT 1 FROM sqlite_schema
	WHERE tbl_name = ?1 COLLATE NOCASE AND (type = 'trigger' OR sql LIKE '%CONFLICT%REPLACE%'))
OR EXISTS (SELECT 1 FROM sqlite_schema s, pragma_foreign_key_list(s.name) k
	WHERE s.type = 'table' AND (s.name = ?1 COLLATE NOCASE OR k."table" = ?1 COLLATE NOCASE))`

// HasLinks reports whether a change of one row of a table may affect other rows, or depend on them.
func (t *Table) HasLinks(ctx context.Context, db *sqldb.DB) (isLinked bool, err error) {
	var query string
	var args []any
	switch d, name := db.Dialect, t.Name; {
	case t.Description.IsView || !d.IsProven():
		return true, nil
	case d == sqldb.PostgreSQL:
		query, args = isLinkedInPostgreSQL, []any{d.QuoteTable(name)}
	case d.IsMySQL():
		query, args = isLinkedInMySQL, []any{name.Catalog, name.Table, name.Catalog, name.Table}
	default:
		query, args = isLinkedInSQLite, []any{name.Table}
	}

	err = db.QueryRowContext(ctx, query, args...).Scan(&isLinked)
	return isLinked, err
}

// An index may have another collation than its column.
const exactTextsOfPostgreSQL = `
SELECT attname FROM pg_attribute JOIN pg_collation c ON c.oid = attcollation
WHERE attrelid = to_regclass($1) AND atttypid IN ('text'::regtype, 'varchar'::regtype) AND collisdeterministic
	AND NOT EXISTS (SELECT FROM pg_index JOIN pg_collation i ON i.oid = ANY (indcollation::oid[])
		WHERE indrelid = attrelid AND NOT i.collisdeterministic)`

const exactTextsOfMySQL = `
SELECT column_name FROM information_schema.columns
WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
	AND data_type = 'varchar' AND collation_name IN ('utf8mb4_0900_bin', 'utf8mb4_nopad_bin')`

// markExactTexts marks the columns of a table whose texts are only equal if their bytes are.
func (t *Table) markExactTexts(ctx context.Context, db *sqldb.DB) error {
	var query string
	var args []any
	switch d := db.Dialect; {
	case d == sqldb.PostgreSQL:
		query, args = exactTextsOfPostgreSQL, []any{d.QuoteTable(t.Name)}
	case d.IsMySQL():
		query, args = exactTextsOfMySQL, []any{t.Name.Catalog, t.Name.Table}
	default:
		return nil
	}

	rows, err := sqldb.Texts(ctx, db, query, args...)
	for _, row := range rows {
		if c := t.Columns[row[0]]; c != nil {
			c.IsExactText = true
		}
	}
	return err
}
