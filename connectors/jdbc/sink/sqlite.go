package sink

import (
	"context"
	"fmt"
	"regexp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// SQLite allows any name for a type, and none at all. Parts of the name decide what it makes of a value.

// sqliteAffinities are in the order in which SQLite tries them. It takes all other names for NUMERIC.
var sqliteAffinities = []struct {
	name *regexp.Regexp
	kind kind
}{
	{regexp.MustCompile(`int`), int64Kind},
	{regexp.MustCompile(`char|clob|text`), textKind},
	{regexp.MustCompile(`blob`), bytesKind},
	{regexp.MustCompile(`real|floa|doub`), float64Kind}, //nolint:misspell // these are SQLite's letters
	{regexp.MustCompile(`dec|num|money`), decimalKind},
}

// kindOfSQLiteType returns the kind of a type that has none in the other databases.
func kindOfSQLiteType(typeName string) kind {
	for _, affinity := range sqliteAffinities {
		if affinity.name.MatchString(typeName) {
			return affinity.kind
		}
	}
	return textKind
}

// isUntyped reports whether the column stores each value as it is bound. So 1 and '1' are different there, and each cell
// begins with a byte for its kind.
func (c *column) isUntyped(d sqldb.Dialect) bool {
	return d == sqldb.SQLite && (c.Type == "" || c.Type == "any")
}

// typedColumns stand in for a column without a type.
var typedColumns = map[kind]*column{
	int64Kind:   {Column: sqldb.Column{Type: "integer"}, kind: int64Kind},
	float64Kind: {Column: sqldb.Column{Type: "real"}, kind: float64Kind},
	bytesKind:   {Column: sqldb.Column{Type: "blob"}, kind: bytesKind},
	textKind:    {Column: sqldb.Column{Type: "text"}, kind: textKind},
}

// typedColumnFor returns the one that suits the values of a field.
func typedColumnFor(f field) *column {
	isWholeDecimal := f.kind == decimalKind && f.schema.Type() == connectapi.TypeBytes && f.number("scale") <= 0
	switch {
	case f.kind.isInteger(), f.kind == booleanKind, f.schema == jsonInteger, isWholeDecimal:
		return typedColumns[int64Kind]
	case f.kind == float32Kind, f.kind == float64Kind:
		return typedColumns[float64Kind]
	case f.kind == bytesKind:
		return typedColumns[bytesKind]
	}
	return typedColumns[textKind]
}

// appendUntyped appends the cell for a column without a type.
func (e *encoder) appendUntyped(dst []byte, v connectapi.Value) ([]byte, error) {
	dst, err := e.typed.append(append(dst, byte(e.typed.column.kind)), v)
	e.isRounded, e.hasOldDate = e.typed.takeRounding(), e.typed.hasOldDate
	return dst, err
}

const definitionInSQLite = `SELECT COALESCE((SELECT sql FROM sqlite_schema WHERE name = ? COLLATE NOCASE AND type = 'table'), '')`

var silentConflictClause = regexp.MustCompile(`(?i)\bON\s+CONFLICT\s+(REPLACE|IGNORE)\b`)

// warnOfConflictClauses warns if a table of SQLite drops or replaces rows that break a constraint. The sink does not
// override that, since it may be meant.
func (t *task) warnOfConflictClauses(ctx context.Context, target *table) error {
	var definition string
	if err := t.db.QueryRowContext(ctx, definitionInSQLite, target.name.Table).Scan(&definition); err != nil {
		return fmt.Errorf("reading the definition of table %s: %w", target.name, err)
	}

	if clause := silentConflictClause.FindString(definition); clause != "" {
		t.status.warn("table %s has %s, so a record that breaks that constraint is dropped or changed, or replaces another row, "+
			"without an error. Unless you want that, create the table without the clause", target.name, clause)
	}
	return nil
}
