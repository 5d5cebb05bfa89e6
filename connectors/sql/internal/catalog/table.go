package catalog

import (
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Table is what a task knows about a table.
type Table struct {
	Name        sqldb.TableName
	Description *sqldb.Table // nil: the table does not exist
	Columns     map[string]*cells.Column
	shapes      map[string]*Shape
	Whole       *Shape // without columns, as for a truncation
	IsWayBack   bool   // it lacks the columns that replicas add
	AllowsCopy  bool   // in PostgreSQL
	AllowsMerge bool   // in PostgreSQL
	AllowsBulk  bool   // it gets the ranges of a load into SQLite
	IsLinked    bool   // a change may affect other rows, as through a foreign key or a trigger
	MaxRowBytes int    // that the server accepts; 0: there is no limit

	UnaskedUpserts int    // so many more statements do not ask whether their keys are new
	checkedVersion string // at which it was last found to be as the task knows it; see versionQuery
}

// NewTable returns a table that has no description yet.
func NewTable(name sqldb.TableName) *Table {
	t := &Table{Name: name, Columns: map[string]*cells.Column{}, shapes: map[string]*Shape{}}
	t.Whole = t.ShapeOf(nil, 0)
	return t
}

// SetDescription takes what the database says about the table. A column that is known already stays as it is.
func (t *Table) SetDescription(d sqldb.Dialect, description *sqldb.Table) {
	t.Description = description
	for _, c := range description.Columns {
		if t.Columns[c.Name] == nil {
			t.Columns[c.Name] = cells.NewColumn(d, c)
		}
	}
}

// shortcutsQuery asks whether COPY does what INSERT would. It does not for views, rules and the security of rows, and it
// reads "1" as a day where the column is an INTERVAL DAY. The query also asks whether MERGE INTO ONLY can be used.
const shortcutsQuery = `
SELECT COALESCE(bool_and(relkind IN ('r', 'p') AND NOT relhasrules AND NOT relrowsecurity AND NOT EXISTS (
		SELECT FROM pg_attribute WHERE attrelid = pg_class.oid AND format_type(atttypid, atttypmod) LIKE 'interval %')),
		false),
	COALESCE(bool_and(relkind = 'r'), false) AND current_setting('server_version_num')::int >= 150000
FROM pg_class WHERE oid = to_regclass($1)`

// Inspect finds out what the description of a table does not tell, and warns if the table can lose data without an error.
func (t *Table) Inspect(ctx context.Context, db *sqldb.DB, status *connectapi.Status) (err error) {
	if t.IsLinked, err = t.HasLinks(ctx, db); err != nil {
		return fmt.Errorf("reading the foreign keys and triggers of table %s: %w", t.Name, err)
	}
	if err := t.markExactTexts(ctx, db); err != nil {
		return fmt.Errorf("reading the collations of table %s: %w", t.Name, err)
	}
	if err := t.DescribeLosses(ctx, db.Dialect, db); err != nil {
		return err
	}

	switch d := db.Dialect; {
	case d == sqldb.PostgreSQL:
		if err := t.warnOfSilentLosses(ctx, db, status); err != nil {
			return err
		}
		return db.QueryRowContext(ctx, shortcutsQuery, d.QuoteTable(t.Name)).Scan(&t.AllowsCopy, &t.AllowsMerge)
	case d == sqldb.SQLite:
		return t.warnOfConflictClauses(ctx, db, status)
	case d.IsMySQL(): // it closes the connection after a larger row, which would look like an outage
		return db.QueryRowContext(ctx, "SELECT @@max_allowed_packet - 1024").Scan(&t.MaxRowBytes)
	}
	return nil
}

// MayHaveRows reports whether the table has rows. It returns true if the database does not tell, as when the user may not read it.
func (t *Table) MayHaveRows(ctx context.Context, db *sqldb.DB) bool {
	query := fmt.Sprintf("SELECT CASE WHEN EXISTS (SELECT 1 FROM %s) THEN 1 ELSE 0 END", db.Dialect.QuoteTable(t.Name))
	if db.Dialect == sqldb.Oracle {
		query += " FROM dual"
	}

	var found int
	return db.QueryRowContext(ctx, query).Scan(&found) != nil || found == 1
}

// DataLoss returns a condition which says that data in the table may be missing or wrong. The column may be empty.
func (t *Table) DataLoss(code, column, format string, args ...any) connectapi.Condition {
	return connectapi.Condition{
		Code:     code,
		Subject:  connectapi.Subject{Table: t.Name.String(), Column: column},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf(format, args...),
	}
}

// NeedsResync is like DataLoss, for what a resync of the source's table fixes.
func (t *Table) NeedsResync(code, topic, format string, args ...any) connectapi.Condition {
	c := t.DataLoss(code, "", format, args...)
	c.Subject.Topic, c.Remedy.Action = topic, connectapi.ActionResync
	return c
}

// WithoutTransactionsError returns the error for a table whose engine rules out exactly_once.
func WithoutTransactionsError(name sqldb.TableName) error {
	return connectapi.ConfigErrorf("delivery.guarantee",
		"exactly_once needs transactions, which the engine of table %s does not have. Alter it to ENGINE=InnoDB", name)
}
