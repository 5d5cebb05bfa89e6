package mysql

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// CreateStaging adds a key, which some servers require. The user's types may not allow that of the source.
func (d *Dialect) CreateStaging(staged *replica.Table) []string {
	if staged.ColumnWith(replica.RoleID) != nil {
		return d.CreateTable(staged)
	}
	return []string{d.CreateWith(staged, staged.Columns, store.OwnPrefix+"row BIGINT AUTO_INCREMENT PRIMARY KEY") + tableOptions}
}

// JSONColumns is for MariaDB, whose type JSON is a LONGTEXT with the check json_valid.
func (d *Dialect) JSONColumns(ctx context.Context, present *sqldb.Table) (names []string, _ error) {
	const query = "SELECT check_clause FROM information_schema.check_constraints " +
		"WHERE constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?"
	if !d.server.isMariaDB {
		return nil, nil
	}

	checks, err := sqldb.List(ctx, d.DB, query, present.Name.Catalog, present.Name.Table)
	isOther := func(name string) bool { return !slices.Contains(checks, "json_valid("+d.Quote(name)+")") }
	return slices.DeleteFunc(fullschema.ColumnNames(present), isOther), err
}

// Times are stored as values, with their offsets applied. A staging table gets the user's collations, and an
// AUTO_INCREMENT follows the inserted ids by itself.

func (*Dialect) KeepsTimeSpellings(context.Context, *dialect.Matching, int) bool { return false }
func (*Dialect) LosesOffset(*cells.Column, []byte) bool                          { return false }
func (*Dialect) StagesCollations() bool                                          { return true }
func (*Dialect) SequenceWarnings(context.Context, *dialect.Matching) []string    { return nil }

func (d *Dialect) ReadParents(ctx context.Context, name sqldb.TableName) ([][]string, error) {
	const query = `
SELECT IF(DATABASE() <=> referenced_table_schema, '', referenced_table_schema), referenced_table_name
FROM information_schema.key_column_usage WHERE referenced_table_name IS NOT NULL AND ` + isTable
	return sqldb.Texts(ctx, d.DB, query, name.Catalog, name.Table)
}

func (*Dialect) PrepareForUpserts(context.Context, *sql.Conn) ([]string, error) {
	return []string{"SET lock_wait_timeout = 60, innodb_lock_wait_timeout = 60"}, nil
}

// UseTimeZone gives a table that gets a TIMESTAMP only the zone's present offset. The server may copy and compare such
// a value as a local time, which is ambiguous when the clocks go back.
func (*Dialect) UseTimeZone(ctx context.Context, tx *batches.Transaction, m *dialect.Matching, zone sqldb.SessionZone) ([]string, error) {
	if slices.ContainsFunc(m.Written(), func(i int) bool { return isTimestamp(m.Columns[i]) }) {
		zone.Name = zone.Offset
	}
	_, err := tx.ExecContext(ctx, "SET time_zone = ?", zone.Name)
	return []string{"SET time_zone = '+00:00'"}, err
}

func (d *Dialect) UpsertStaged(ctx context.Context, tx *batches.Transaction, m *dialect.Matching) (copies.AddedRows, error) {
	update := "UPDATE " + m.OldRows() + " JOIN " + m.NewRows() + " ON " + m.SameKey() + m.Assignments(m.OldValue)
	return m.UpdateAndInsert(ctx, tx, update, d.InsertAll(m.Live, m.InsertedColumns())+m.SelectInserted())
}

func (d *Dialect) AddConstraints(ctx context.Context, tx *batches.Transaction, add dialect.Constraints) error {
	collations, err := d.Collations(ctx, tx, add.Present.Name)
	if err != nil {
		return err
	}

	var clauses []string
	for _, c := range add.Staged.Columns {
		if !slices.Contains(add.Required, c.Name) {
			continue
		}

		native := d.nativeType(add.Staged, &c)
		if was := add.Present.Columns[add.Present.Description.Column(c.Name).Name]; c.IsKey && staysInKey(was, c) {
			native = d.TypeLike(was, collations)
		}
		clauses = append(clauses, "MODIFY "+d.Quote(c.Name)+" "+native+" NOT NULL")
	}
	return tx.ExecAll(ctx, d.AlterWith(add.Staged, append(clauses, add.KeyClauses...))...)
}

// staysInKey reports whether a column of a kept key in MySQL also keeps its type. The collation of a text decides which keys are
// equal, and a foreign key allows no other integer type.
func staysInKey(was *cells.Column, c replica.Column) bool {
	isText := was.Type == "varchar" || was.Type == "char"
	return isText && c.Native == cells.KeyText || strings.Contains(was.Type, "int") && c.Type.Kind.IsInteger()
}

func (d *Dialect) RetypeColumns(ctx context.Context, tx *batches.Transaction, t *replica.Table, old []*cells.Column) (refusal, err error) {
	var clauses []string
	for i, was := range old {
		if was != nil {
			clauses = append(clauses, "MODIFY "+d.DefineColumn(t, &t.Columns[i]))
		}
	}
	return d.TryDDL(ctx, tx, func() error { return tx.ExecAll(ctx, d.AlterWith(t, clauses)...) })
}
