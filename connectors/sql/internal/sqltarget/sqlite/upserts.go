package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// CreateStaging keeps the key, since the rows of a load are upserts.
func (d *Dialect) CreateStaging(staged *replica.Table) []string { return d.CreateTable(staged) }

// JSON and times are texts, and sessions have no time zone. A staging table has the default collation. All foreign keys
// are checked at the commit, and the rowid follows the inserted ids by itself.

func (*Dialect) JSONColumns(context.Context, *sqldb.Table) ([]string, error)      { return nil, nil }
func (*Dialect) LosesOffset(*cells.Column, []byte) bool                           { return false }
func (*Dialect) StagesCollations() bool                                           { return false }
func (*Dialect) ReadParents(context.Context, sqldb.TableName) ([][]string, error) { return nil, nil }
func (*Dialect) SequenceWarnings(context.Context, *dialect.Matching) []string     { return nil }

func (*Dialect) UseTimeZone(context.Context, *batches.Transaction, *dialect.Matching, sqldb.SessionZone) ([]string, error) {
	return nil, nil
}

// usualTime matches a timestamp as Penstock writes it into SQLite.
var usualTime = regexp.MustCompile(`^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d*[1-9])?$`)

// KeepsTimeSpellings reports false if the first timestamps in a column are spelled as Penstock would spell them. SQLite
// compares timestamps as texts, so new ones then need that spelling too.
func (d *Dialect) KeepsTimeSpellings(ctx context.Context, m *dialect.Matching, i int) bool {
	query := fmt.Sprintf("SELECT %s FROM %s WHERE %s IS NOT NULL LIMIT 100", d.AsText(m.OldValue(i)), m.OldRows(), m.OldValue(i))
	texts, _ := sqldb.List(ctx, d.DB, query) // the load reports a table that can't be read
	return len(texts) == 0 || slices.ContainsFunc(texts, func(text string) bool { return !usualTime.MatchString(text) })
}

func (*Dialect) PrepareForUpserts(ctx context.Context, conn *sql.Conn) ([]string, error) {
	_, err := conn.ExecContext(ctx, "PRAGMA foreign_keys = ON")
	return []string{"PRAGMA defer_foreign_keys = ON"}, err
}

func (d *Dialect) UpsertStaged(ctx context.Context, tx *batches.Transaction, m *dialect.Matching) (none copies.AddedRows, _ error) {
	if err := d.checkNumbersAsTimes(ctx, tx, m); err != nil {
		return none, err
	}
	if err := d.checkTimeSpellings(ctx, tx, m); err != nil {
		return none, err
	}
	onConflict, err := d.conflictClause(ctx, tx, m)
	if err != nil {
		return none, err
	}

	update := "UPDATE " + onConflict + m.OldRows() + m.Assignments(m.OldName) + " FROM " + m.NewRows() + " WHERE " + m.SameKey()
	insert := "INSERT " + onConflict + "INTO " + m.Live + " (" + m.InsertedColumns() + ")" + m.SelectInserted()
	return m.UpdateAndInsert(ctx, tx, update, insert)
}

// checkNumbersAsTimes returns an error for a number in a column of dates or times in SQLite, such as the 45376 that a spreadsheet
// writes for a day. Some applications keep numbers in such columns, so a column that has one already takes more.
func (d *Dialect) checkNumbersAsTimes(ctx context.Context, tx *batches.Transaction, m *dialect.Matching) error {
	const isNumber = " WHERE typeof(%s) IN ('integer', 'real')"
	for _, i := range m.Written() {
		if !cells.IsTemporal(m.Columns[i].Kind) {
			continue
		}

		value := m.NewValue(i)
		found, err := sqldb.Texts(ctx, tx, "SELECT "+d.AsText(value)+" FROM "+m.NewRows()+fmt.Sprintf(isNumber, value)+" LIMIT 1")
		if err != nil {
			return err
		}
		if len(found) == 0 {
			continue
		}

		keepsNumbers, err := sqldb.HasRows(ctx, tx, "FROM "+m.OldRows()+fmt.Sprintf(isNumber, m.OldValue(i)))
		if err != nil || !keepsNumbers {
			return cmp.Or(err, fmt.Errorf("column %s has the type %s, and the number %s is no date or time. "+
				"Write it like 2024-01-31 or 10:00:00", m.Columns[i].Name, m.Columns[i].Declaration, found[0][0]))
		}
	}
	return nil
}

// normalTime is an expression that is equal for all spellings of a time. SQLite's own functions stop at milliseconds.
const normalTime = "iif(typeof(%[1]s) = 'text', datetime(%[1]s), NULL) || " +
	"iif(substr(%[1]s, 20, 1) = '.', CAST(substr(%[1]s, 20) AS REAL), 0.0)"

// checkTimeSpellings returns an error if an upsert would insert a row again because SQLite compares times as texts.
func (d *Dialect) checkTimeSpellings(ctx context.Context, tx *batches.Transaction, m *dialect.Matching) error {
	isTime := func(i int) bool { return m.Columns[i].Kind.HasDate() }
	if !slices.ContainsFunc(m.Key, isTime) {
		return nil
	}

	normalKey := func(value func(int) string) string {
		return dialect.JoinEach(m.Key, ", ", func(i int) string {
			if isTime(i) {
				return fmt.Sprintf(normalTime, value(i))
			}
			return value(i)
		})
	}
	texts := dialect.JoinEach(m.Key, ", ", func(i int) string { return d.AsText(m.NewValue(i)) })
	found, err := sqldb.Texts(ctx, tx, fmt.Sprintf("SELECT %s %s AND (%s) IN (SELECT %s FROM %s) LIMIT 1",
		texts, m.FromInserted(), normalKey(m.NewValue), normalKey(m.OldValue), m.OldRows()))
	if len(found) > 0 {
		return fmt.Errorf("it has the key (%.200s) with another spelling of the time. Spell the times in the source as the "+
			"table does, and keep those of CSV unchanged with 'FILE?infer_types=false'", strings.Join(found[0], ", "))
	}
	return err
}

var replacingConstraint = regexp.MustCompile(`(?i)\bON\s+CONFLICT\s+REPLACE\b`)

// conflictClause returns what keeps a constraint of SQLite from deleting another row in an upsert. It is only used where it is
// needed, since it also overrides the clauses within triggers.
func (d *Dialect) conflictClause(ctx context.Context, tx *batches.Transaction, m *dialect.Matching) (string, error) {
	if len(m.Key) == 0 {
		return "", nil
	}

	const lookup = "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE"
	found, err := sqldb.Texts(ctx, tx, lookup, m.Table.Name.Table)
	if len(found) > 0 && replacingConstraint.MatchString(found[0][0]) {
		return "OR ABORT ", err
	}
	return "", err
}

// AddConstraints creates the staging table again, and leaves its row numbers out.
func (d *Dialect) AddConstraints(ctx context.Context, tx *batches.Transaction, add dialect.Constraints) error {
	var names, parts []string
	for _, c := range add.Staged.Columns {
		if c.Role != replica.RoleID {
			c.IsKey = c.IsKey || slices.Contains(add.Required, c.Name) // that makes it NOT NULL
			names, parts = append(names, c.Name), append(parts, d.DefineColumn(add.Staged, &c))
		}
	}
	if add.Staged.ColumnWith(replica.RoleID) == nil {
		parts = append(parts, d.PrimaryKey(add.Staged))
	}

	rebuilt := d.QuoteTable(d.OwnName("old", add.Staged.Name))
	return d.copyInto(ctx, tx, d.Quoted(add.Staged), rebuilt, "CREATE TABLE "+rebuilt+" ("+strings.Join(parts, ", ")+")", names)
}

func (d *Dialect) RetypeColumns(ctx context.Context, tx *batches.Transaction, t *replica.Table, _ []*cells.Column) (refusal, err error) {
	return nil, d.AddConstraints(ctx, tx, dialect.Constraints{Staged: t})
}
