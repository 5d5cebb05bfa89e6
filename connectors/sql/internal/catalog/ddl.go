package catalog

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// MySQL and MariaDB have other names for the collation that heeds spaces at the end. MySQL before 8.0.17 has none.
const keyCollationQuery = `
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM information_schema.collations
WHERE collation_name IN ('utf8mb4_0900_bin', 'utf8mb4_nopad_bin')`

// KeyCollation returns the collation under which MySQL compares the bytes of strings, and "" for other databases.
func KeyCollation(ctx context.Context, db *sqldb.DB) (collation string, err error) {
	if !db.Dialect.IsMySQL() {
		return "", nil
	}
	if err := db.QueryRowContext(ctx, keyCollationQuery).Scan(&collation); err != nil {
		return "", fmt.Errorf("reading the collations of the server: %w", err)
	}
	return collation, nil
}

// CreateTable returns the SQL that creates a table for the fields. The collation is that of KeyCollation. For PostgreSQL it has two
// statements, which the server runs in one transaction.
func CreateTable(db *sqldb.DB, name sqldb.TableName, fields []cells.Field, collation string) string {
	d, keys := db.Dialect, cells.CountKeys(fields)

	var parts, key []string
	for _, f := range fields {
		definition, _ := DefineColumn(db, f, keys)
		if strings.HasSuffix(definition, cells.KeyCharacterSet) {
			definition += " COLLATE " + collation
		}
		if f.IsKey || !f.Schema.Optional() {
			definition += " NOT NULL"
		}
		if parts = append(parts, definition); f.IsKey {
			key = append(key, d.Quote(f.Name))
		}
	}
	if keys > 0 {
		parts = append(parts, "PRIMARY KEY ("+strings.Join(key, ", ")+")")
	}

	statement := fmt.Sprintf("CREATE TABLE %s (%s)", d.QuoteTable(name), strings.Join(parts, ", "))
	if d.IsMySQL() {
		statement += " ENGINE=InnoDB DEFAULT CHARSET=utf8mb4"
	}
	return strings.Join(append([]string{statement}, d.CloseToAnonymous(d.QuoteTable(name))...), "; ")
}

// AddColumn returns the statement that adds a column. It allows null unless a default gives the older rows a value.
func AddColumn(db *sqldb.DB, name sqldb.TableName, f cells.Field) string {
	definition, hasDefault := DefineColumn(db, f, 0)
	if hasDefault && !f.Schema.Optional() {
		definition += " NOT NULL"
	}
	if hasDefault && db.Dialect == sqldb.SQLServer {
		definition += " WITH VALUES"
	}
	return fmt.Sprintf("ALTER TABLE %s ADD %s", db.Dialect.QuoteTable(name), definition)
}

// DropNotNull returns the statement that lets a column allow null, or "" if there is none. In MySQL it repeats the whole definition,
// so it is only made for a column that has the type which the sink would create. SQLite can't alter a column.
func DropNotNull(db *sqldb.DB, name sqldb.TableName, f cells.Field, c *cells.Column) string {
	d := db.Dialect
	alter := "ALTER TABLE " + d.QuoteTable(name)
	switch own := cells.Declare(d, c.Name, cells.NewType(d, f, 0)); {
	case d == sqldb.PostgreSQL:
		return alter + " ALTER " + d.Quote(c.Name) + " DROP NOT NULL"
	case d.IsMySQL() && own.Type == c.Type && own.Scale == c.Scale && (own.Size == c.Size || own.Size < 0):
		f.Name = c.Name
		definition, _ := DefineColumn(db, f, 0)
		return alter + " MODIFY " + definition + " NULL"
	}
	return ""
}

// DefineColumn returns the name, the type and the default of a new column.
func DefineColumn(db *sqldb.DB, f cells.Field, keyColumns int) (definition string, hasDefault bool) {
	declaration := cells.NewType(db.Dialect, f, keyColumns)
	definition = db.Dialect.Quote(f.Name) + " " + declaration

	// Debezium sends 1970 for the default CURRENT_TIMESTAMP, so times get none.
	isSimple := f.Kind == table.String || f.Kind == table.Bool || f.Kind.IsNumber()
	isRefused := db.IsOceanBase() && strings.HasSuffix(declaration, "TEXT")
	if !f.Schema.HasDefault() || f.IsKey || !isSimple || isRefused {
		return definition, false
	}

	c := cells.Declare(db.Dialect, f.Name, declaration)
	cell, err := cells.NewEncoder(db, f, c).Append(nil, connectapi.NewValue(f.Schema, f.Schema.EncodedDefault()))
	if err != nil || strings.Contains(string(cell), "\x00") {
		return definition, false
	}
	return definition + " DEFAULT " + literal(db.Dialect, c, string(cell)), true
}

// Constant returns a value as the default of a column of a replica. It reports false if no constant has exactly that value.
func Constant(db *sqldb.DB, c *cells.Column, v connectapi.Value) (_ string, isExact bool) {
	d, f := db.Dialect, cells.NewField(c.Name, v.Schema())
	cell, err := cells.NewEncoder(db, f, c).Append(nil, v)
	if err != nil || c.IsBinary(d) || !utf8.Valid(cell) || bytes.IndexByte(cell, 0) >= 0 {
		return "", false
	}

	switch {
	case !d.IsMySQL():
	case c.Kind == table.JSON:
		return fmt.Sprintf("(CONVERT(X'%x' USING utf8mb4))", cell), true
	case c.Kind == table.Bits:
		return "", false
	}
	return literal(d, c, string(cell)), true
}

var unusualCharacter = regexp.MustCompile(`[^a-zA-Z0-9_]`)

// literal returns a cell as a constant. Its meaning does not depend on how the session treats backslashes.
func literal(d sqldb.Dialect, c *cells.Column, cell string) string {
	quoted := "'" + strings.ReplaceAll(cell, "'", "''") + "'"
	hasBackslash := strings.Contains(cell, `\`)

	switch {
	case d == sqldb.PostgreSQL && hasBackslash:
		return "E" + strings.ReplaceAll(quoted, `\`, `\\`)
	case d.IsMySQL() && c.Kind == table.String && unusualCharacter.MatchString(cell):
		return fmt.Sprintf("(CONVERT(X'%x' USING utf8mb4))", cell)
	case d.IsMySQL() && c.Kind == table.String: // a column of text can only have an expression
		return "(" + quoted + ")"
	case d == sqldb.SQLServer && c.Kind == table.String:
		return "N" + quoted
	}
	return quoted
}
