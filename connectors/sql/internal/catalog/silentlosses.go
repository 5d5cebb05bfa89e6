package catalog

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// The databases lose or change some data without an error. This file finds the tables and columns that do.

// The codes of their conditions.
const (
	codeUnlogged       = "table-unlogged"
	codeRowSecurity    = "row-level-security"
	codeConflictClause = "conflict-clause"
	codeAmbiguousKey   = "key-without-zone"
)

const hasBeforeTriggerInMySQL = `
SELECT EXISTS (SELECT 1 FROM information_schema.triggers
	WHERE event_object_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND event_object_table = ?
		AND action_timing = 'BEFORE' AND event_manipulation <> 'DELETE' AND LOCATE(?, action_statement) > 0)`

// silentLossesInPostgreSQL asks whether a table or one of its partitions is unlogged, and whether it hides rows from the user.
const silentLossesInPostgreSQL = `
SELECT COALESCE(bool_or(relpersistence = 'u'), false), COALESCE(row_security_active(to_regclass($1)), false)
FROM pg_class WHERE oid = ANY (ARRAY(SELECT relid::oid FROM pg_partition_tree(to_regclass($1))) || to_regclass($1)::oid)`

// warnOfSilentLosses warns if a table of PostgreSQL can lose changes without an error.
func (t *Table) warnOfSilentLosses(ctx context.Context, db *sqldb.DB, status *connectapi.Status) error {
	var isUnlogged, hidesRows bool
	row := db.QueryRowContext(ctx, silentLossesInPostgreSQL, db.Dialect.QuoteTable(t.Name))
	if err := row.Scan(&isUnlogged, &hidesRows); err != nil {
		return fmt.Errorf("finding out how table %s is stored: %w", t.Name, err)
	}

	if isUnlogged {
		status.Set(t.DataLoss(codeUnlogged, "",
			"table %s is UNLOGGED. A crash of the database empties it, and the connector does not fill it again", t.Name))
	}
	if hidesRows {
		status.Set(t.DataLoss(codeRowSecurity, "",
			"table %s has row-level security. Deletes and updates of rows that its policies hide do nothing, "+
				"without an error. Give the user BYPASSRLS, or policies for all rows", t.Name))
	}
	return nil
}

// WarnOfRepeatedHour warns if two instants can become the same key when the clocks go back.
func (t *Table) WarnOfRepeatedHour(db *sqldb.DB, status *connectapi.Status, f cells.Field, c *cells.Column) {
	_, nextChange := time.Now().In(db.Zone).ZoneBounds()
	if f.IsKey && f.Kind == table.Instant && c.Kind == table.Timestamp && !nextChange.IsZero() {
		status.Set(t.DataLoss(codeAmbiguousKey, c.Name,
			"key column %s of table %s has no time zone. When the clocks of db.timezone go back, two instants get the "+
				"same key there, and one row replaces the other. Give the column a zone, or set db.timezone=UTC", c.Name, t.Name))
	}
}

type rowQuerier interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// DescribeLosses finds out how the columns of a table change values, where their types alone don't tell.
func (t *Table) DescribeLosses(ctx context.Context, d sqldb.Dialect, db rowQuerier) (err error) {
	for _, c := range t.Columns {
		switch {
		case d.IsMySQL() && c.Type == "timestamp" && !c.IsNullable: // other types refuse a null
			var mayBeSet bool // by a trigger that names the column
			row := db.QueryRowContext(ctx, hasBeforeTriggerInMySQL, t.Name.Catalog, t.Name.Table, c.Name)
			err = row.Scan(&mayBeSet)
			c.ReplacesNull = !mayBeSet
		case d == sqldb.PostgreSQL && (c.Type == "money" || c.Type == "money[]"):
			err = db.QueryRowContext(ctx, "SELECT scale(0::money::numeric)").Scan(&c.MoneyScale)
		}
		if err != nil {
			return fmt.Errorf("finding out how column %s of table %s stores values: %w", c.Name, t.Name, err)
		}
	}
	return nil
}

const definitionInSQLite = `SELECT COALESCE((SELECT sql FROM sqlite_schema WHERE name = ? COLLATE NOCASE AND type = 'table'), '')`

var silentConflictClause = regexp.MustCompile(`(?i)\bON\s+CONFLICT\s+(REPLACE|IGNORE)\b`)

// warnOfConflictClauses warns if a table of SQLite drops or replaces rows that break a constraint. The sink does not
// override that, since it may be meant.
func (t *Table) warnOfConflictClauses(ctx context.Context, db *sqldb.DB, status *connectapi.Status) error {
	var definition string
	if err := db.QueryRowContext(ctx, definitionInSQLite, t.Name.Table).Scan(&definition); err != nil {
		return fmt.Errorf("reading the definition of table %s: %w", t.Name, err)
	}

	if clause := silentConflictClause.FindString(definition); clause != "" {
		status.Set(t.DataLoss(codeConflictClause, "",
			"table %s has %s, so a record that breaks that constraint is dropped or changed, or replaces another row, "+
				"without an error. Unless you want that, create the table without the clause", t.Name, clause))
	}
	return nil
}
