package sqltarget

import (
	"context"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/dbidentity"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// HandOver implements [replica.Finisher].
func (r *Target) HandOver(ctx context.Context, tables []*replica.Table) error {
	if r.IsCopy {
		return r.EndCopy(ctx, tables)
	}
	return r.Finisher.HandOver(ctx, tables)
}

// IdentifyDatabase implements [replica.DatabaseIdentifier]. The command itself compares the files of SQLite.
func (r *Target) IdentifyDatabase(ctx context.Context, namespace string) (identity string, _ error) {
	query := dbidentity.PostgreSQL
	if r.DB.Dialect.IsMySQL() {
		query = dbidentity.MySQL(namespace)
	} else if r.DB.Dialect != sqldb.PostgreSQL {
		return "", nil
	}

	// A server that refuses the query is not the source, which has answered it.
	if err := r.DB.QueryRowContext(ctx, query).Scan(&identity); err != nil && store.IsTransient(ctx, err) {
		return "", r.Explain(fmt.Errorf("asking the server for its identity: %w", err))
	}

	ask := func(_ int, statement string) [][]string {
		rows, _ := sqldb.Texts(ctx, r.DB, statement) // the server may lack the statement, or the user its privilege
		return rows
	}
	if r.DB.Dialect.IsMySQL() {
		return dbidentity.MySQLPrimary(identity, ask), nil
	}
	for _, row := range ask(1, dbidentity.PostgreSQLPrimary) {
		identity += "\n" + row[0]
	}
	return identity, nil
}

// A copy leaves no record of what it has created, so the next one would take all of that for the user's, and keep it.

// clearForCopy prepares the swap of a one-off copy. The table loses the columns that the source no longer has.
func (s *swap) clearForCopy(ctx context.Context, present *catalog.Table) error {
	if err := s.takeKeptConstraints(ctx); err != nil {
		return err
	}

	for _, old := range present.Description.Columns {
		isKept := func(c replica.Column) bool {
			return present.Description.Column(c.Name) == present.Description.Column(old.Name)
		}
		if s.From == nil && old.Name != store.KeyHashColumn && !slices.ContainsFunc(s.Table.Columns, isKept) {
			s.alterations = append(s.alterations, replica.Alteration{From: &replica.Column{Name: old.Name}})
		}
	}

	if !s.HasFullSchema || s.DB.Dialect == sqldb.SQLite {
		return nil
	}
	return s.dropReplacedForeignKeys(ctx)
}

// These select the namespace and the table of each foreign key from or to a table, and its name.
const (
	postgreSQLLinksQuery = `
SELECT nspname, relname, conname FROM pg_constraint JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = relnamespace
WHERE contype = 'f' AND conparentid = 0 AND $1::regclass IN (conrelid, confrelid)`

	mySQLLinksQuery = `
SELECT ?, table_name, constraint_name FROM information_schema.referential_constraints
WHERE constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND ? IN (table_name, referenced_table_name)`
)

// dropReplacedForeignKeys drops the foreign keys from and to the table that belong to a table which still waits for its
// swap. No order of the swaps would satisfy them. The full schema then adds those of the source.
func (s *swap) dropReplacedForeignKeys(ctx context.Context) error {
	d, name := s.DB.Dialect, s.Table.Name
	query, args, clause := postgreSQLLinksQuery, []any{s.live}, " DROP CONSTRAINT IF EXISTS "
	if d.IsMySQL() {
		query, args, clause = mySQLLinksQuery, []any{name.Namespace, name.Namespace, name.Table}, " DROP FOREIGN KEY "
	}

	links, err := sqldb.Texts(ctx, s.tx, query, args...)
	if err != nil {
		return err
	}

	for _, link := range links {
		child := replica.Name{Namespace: link[0], Table: link[1]}
		staged, err := s.DB.Describe(ctx, s.tx, s.OwnName("new", child))
		if staged != nil {
			err = s.tx.ExecAll(ctx, "ALTER TABLE "+d.QuoteTable(s.SQLName(child))+clause+d.Quote(link[2]))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
