package postgresql

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

func (d *Dialect) CreateStaging(staged *replica.Table) []string {
	return closed(d.CreateWith(staged, staged.Columns), d.Quoted(staged))
}

// JSON and timestamps have types of their own, and a staging table has the default collation.

func (*Dialect) JSONColumns(context.Context, *sqldb.Table) ([]string, error)     { return nil, nil }
func (*Dialect) KeepsTimeSpellings(context.Context, *dialect.Matching, int) bool { return false }
func (*Dialect) StagesCollations() bool                                          { return false }

func (d *Dialect) ReadParents(ctx context.Context, name sqldb.TableName) ([][]string, error) {
	const query = `
SELECT nspname, relname FROM pg_constraint JOIN pg_class c ON c.oid = confrelid JOIN pg_namespace n ON n.oid = relnamespace
WHERE conrelid = $1::regclass AND NOT condeferrable`
	return sqldb.Texts(ctx, d.DB, query, d.QuoteTable(name))
}

func (*Dialect) PrepareForUpserts(context.Context, *sql.Conn) ([]string, error) {
	return []string{"SET LOCAL lock_timeout = '60s'; SET CONSTRAINTS ALL DEFERRED"}, nil
}

// UseTimeZone leaves the zone until the transaction ends, so that deferred triggers see it too.
func (*Dialect) UseTimeZone(ctx context.Context, tx *batches.Transaction, _ *dialect.Matching, zone sqldb.SessionZone) ([]string, error) {
	_, err := tx.ExecContext(ctx, "SELECT pg_catalog.set_config('TimeZone', $1, true)", zone.Name)
	return nil, err
}

// UpsertStaged updates and inserts in one statement, so that an updated row can refer to a new one.
func (d *Dialect) UpsertStaged(ctx context.Context, tx *batches.Transaction, m *dialect.Matching) (added copies.AddedRows, err error) {
	const both = "WITH u AS (%s RETURNING 1), i AS (%s RETURNING 1) SELECT (SELECT count(*) FROM u), (SELECT count(*) FROM i)"
	assignments, insert := m.Assignments(m.OldName), d.InsertAll(m.Live, m.InsertedColumns())+m.SelectInserted()
	if assignments == "" {
		return m.UpdateAndInsert(ctx, tx, "", insert)
	}

	update := "UPDATE " + m.OldRows() + assignments + " FROM " + m.NewRows() + " WHERE " + m.SameKey()
	err = tx.QueryRowContext(ctx, fmt.Sprintf(both, update, insert)).Scan(&added.Updated, &added.Inserted)
	return added, err
}

// passedSequenceQuery selects the statement that advances the sequence of column $2 in table $1, if that may be below the
// number which is appended to the query.
const passedSequenceQuery = `
SELECT format('SELECT setval(%L, max(%I)) FROM %s', seqrelid::regclass, $2::text, $1::text) FROM pg_sequence
WHERE seqrelid = pg_get_serial_sequence($1, $2)::regclass AND seqincrement > 0 AND COALESCE(
	CASE WHEN has_sequence_privilege(seqrelid, 'SELECT, USAGE') THEN pg_sequence_last_value(seqrelid) END, seqstart - 1) < `

// SequenceWarnings returns a warning for each sequence in PostgreSQL that the staged ids pass. A copy does not advance it,
// since setval could move it back while the application inserts rows.
func (d *Dialect) SequenceWarnings(ctx context.Context, m *dialect.Matching) (warnings []string) {
	for _, i := range m.Written() {
		c := m.Columns[i]
		if mayCount := c.IsAutoIncrement || c.HasDefault; !mayCount || !c.Kind.IsInteger() {
			continue
		}

		query := passedSequenceQuery + "(SELECT max(" + m.NewValue(i) + ") FROM " + m.NewRows() + ")"
		found, _ := sqldb.Texts(ctx, d.DB, query, m.Live, c.Name) // an error here must not fail the copy
		for _, row := range found {
			warnings = append(warnings, fmt.Sprintf("the copy has not advanced the sequence of column %s in table %s, "+
				"so a later INSERT may repeat a copied id. Run: %s", c.Name, m.Table.Name, row[0]))
		}
	}
	return warnings
}

func (d *Dialect) AddConstraints(ctx context.Context, tx *batches.Transaction, c dialect.Constraints) error {
	var clauses []string
	for _, name := range c.Required {
		clauses = append(clauses, "ALTER COLUMN "+d.Quote(name)+" SET NOT NULL")
	}
	return tx.ExecAll(ctx, d.AlterWith(c.Staged, append(clauses, c.KeyClauses...))...)
}

func (d *Dialect) RetypeColumns(ctx context.Context, tx *batches.Transaction, t *replica.Table, old []*cells.Column) (refusal, err error) {
	var clauses []string
	for i, was := range old {
		switch name := d.Quote(t.Columns[i].Name); {
		case was == nil:
		case was.Kind == table.Bool: // there is no cast from bigint
			clauses = append(clauses, "ALTER "+name+" TYPE boolean USING "+name+"::text::boolean")
		default: // a cast to the whole declaration would cut the texts in an array
			clauses = append(clauses, "ALTER "+name+" TYPE "+t.Columns[i].Native+" USING "+name+"::"+unlimitedType(was))
		}
	}
	return d.TryDDL(ctx, tx, func() error { return tx.ExecAll(ctx, d.AlterWith(t, clauses)...) })
}

// unlimitedType returns the type of a column in PostgreSQL, without a limit on the length of its texts.
func unlimitedType(c *cells.Column) string {
	switch {
	case !strings.HasPrefix(c.Type, "character"):
		return c.Declaration
	case c.Kind == table.Array:
		return "text[]"
	}
	return "text"
}

// nonzeroOffset matches a time of day that is not in UTC.
var nonzeroOffset = regexp.MustCompile(`\d[Tt ]\d[\d:.,]*\s*[+-][0:]*[1-9]`)

func (*Dialect) LosesOffset(old *cells.Column, text []byte) bool {
	return (old.Kind == table.Timestamp || old.Kind == table.Date) && nonzeroOffset.Match(text)
}
