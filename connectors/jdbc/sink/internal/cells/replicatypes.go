package cells

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// These are the types of text and bytes in a key of MySQL, without the length, which depends on the other columns of the key.
const (
	KeyText  = "VARCHAR"
	KeyBytes = "VARBINARY"
)

// ReplicaType returns the type of a column in a replica. Unlike NewType it keeps the precision of decimals, and holds all values that
// the database can.
func ReplicaType(d sqldb.Dialect, t *table.Type, isKey bool) string {
	const maxPostgreSQLDigits, maxMySQLDigits, maxMySQLScale = 1000, 65, 30
	hasSize := t.HasScale && t.Precision > 0 && 0 <= t.Scale && t.Scale <= t.Precision
	isPostgreSQL := d == sqldb.PostgreSQL
	_, isBeyondDay := t.Schema.Parameter(table.BeyondDayParameter)

	var native string
	switch {
	case isPostgreSQL && hasSize && t.Precision <= maxPostgreSQLDigits:
		return fmt.Sprintf("NUMERIC(%d,%d)", t.Precision, t.Scale)
	case isPostgreSQL && isBeyondDay:
		return "INTERVAL"
	case isPostgreSQL && t.Kind == table.Instant:
		return "TIMESTAMPTZ"
	case isPostgreSQL && t.Kind == table.JSON && (isKey || t.SourceType() == "JSONB"):
		return "JSONB"
	case d.IsMySQL() && hasSize && t.Precision <= maxMySQLDigits && t.Scale <= maxMySQLScale:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.Precision, t.Scale)
	case d.IsMySQL() && t.Kind == table.Decimal, d.IsMySQL() && isKey && (t.Kind == table.JSON || isDocument(t.Kind)):
		native = "LONGTEXT"
	case d == sqldb.SQLite && t.Kind == table.Decimal && !hasSize:
		return "TEXT"
	default:
		native = NewType(d, NewField("", t.Schema), 0)
	}

	switch {
	case isKey && native == "LONGTEXT":
		return KeyText
	case isKey && native == "LONGBLOB":
		return KeyBytes
	}
	return native
}

// ReplicaLimits returns the values that the types of ReplicaType can't hold.
func ReplicaLimits(d sqldb.Dialect) table.Limits {
	if d == sqldb.PostgreSQL {
		return table.Limits{NoNULCharacters: true}
	}
	return table.Limits{OnlyFiniteNumbers: true, MaxYear: 9999}
}
