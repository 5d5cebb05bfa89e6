package cells

import (
	"regexp"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// SQLite allows any name for a type, and none at all. Parts of the name decide what it makes of a value.

// sqliteAffinities are in the order in which SQLite tries them. It takes all other names for NUMERIC.
var sqliteAffinities = []struct {
	name *regexp.Regexp
	kind table.Kind
}{
	{regexp.MustCompile(`int`), table.Int64},
	{regexp.MustCompile(`char|clob|text`), table.String},
	{regexp.MustCompile(`blob`), table.Bytes},
	{regexp.MustCompile(`real|floa|doub`), table.Float64}, //nolint:misspell // these are SQLite's letters
	{regexp.MustCompile(`dec|num|money`), table.Decimal},
}

// kindOfSQLiteType returns the kind of a type that has none in the other databases.
func kindOfSQLiteType(typeName string) table.Kind {
	for _, affinity := range sqliteAffinities {
		if affinity.name.MatchString(typeName) {
			return affinity.kind
		}
	}
	return table.String
}

// isUntyped reports whether the column stores each value as it is bound. So 1 and '1' are different there, and each cell
// begins with a byte for its kind.
func (c *Column) isUntyped(d sqldb.Dialect) bool {
	return d == sqldb.SQLite && (c.Type == "" || c.Type == "any")
}

// bindsNumbers reports whether the cells for a column of decimals are bound as integers and floats. The column may have any
// float, whose export has up to 17 digits, and SQLite's own parser would not always give the same float back.
func (c *Column) bindsNumbers(d sqldb.Dialect) bool {
	return d == sqldb.SQLite && c.Kind == table.Decimal && c.HasRawCells
}

// typedColumns stand in for a column without a type.
var typedColumns = map[table.Kind]*Column{
	table.Int64:   {Column: sqldb.Column{Type: "integer"}, Kind: table.Int64},
	table.Float64: {Column: sqldb.Column{Type: "real"}, Kind: table.Float64},
	table.Bytes:   {Column: sqldb.Column{Type: "blob"}, Kind: table.Bytes},
	table.String:  {Column: sqldb.Column{Type: "text"}, Kind: table.String},
}

// typedColumnFor returns the one that suits the values of a field.
func typedColumnFor(f Field) *Column {
	isWholeDecimal := f.HasScale && f.Scale <= 0 || f.Kind == table.Decimal && f.IsJSONText()
	switch {
	case f.Kind.IsInteger(), f.Kind == table.Bool, isWholeDecimal:
		return typedColumns[table.Int64]
	case f.Kind == table.Float32, f.Kind == table.Float64:
		return typedColumns[table.Float64]
	case f.Kind == table.Bytes:
		return typedColumns[table.Bytes]
	}
	return typedColumns[table.String]
}

// appendUntyped appends the cell for a column without a type.
func (e *Encoder) appendUntyped(dst []byte, v connectapi.Value) ([]byte, error) {
	dst, err := e.typed.Append(append(dst, byte(e.typed.column.Kind)), v)
	e.isRounded, e.hasOldDate = e.typed.TakeRounding(), e.typed.hasOldDate
	return dst, err
}

// bulkEncoder returns the encoder for [sqldb.BulkRows]. Its values are those of [Argument].
func (e *Encoder) bulkEncoder() BinaryEncoder {
	c := e.column
	otherKinds := []table.Kind{table.Bytes, table.Float64, table.Int64, table.Bits}
	hasOnlyTexts := e.typed == nil && !slices.Contains(otherKinds, c.Kind) && !c.bindsNumbers(e.dialect)

	return func(dst []byte, v connectapi.Value) ([]byte, bool) {
		asText, err := e.Append(append(dst, sqldb.BulkText), v)
		if isRounded := e.TakeRounding(); err != nil || isRounded || hasOnlyTexts {
			return asText, err == nil && !isRounded
		}

		switch value := Argument(sqldb.SQLite, c, asText[len(dst)+1:], false).(type) {
		case int64:
			return sqldb.AppendBulkInteger(dst, value), true
		case float64:
			return sqldb.AppendBulkFloat(dst, value), true
		case []byte:
			return append(append(dst, sqldb.BulkBlob), value...), true
		case string:
			return append(append(dst, sqldb.BulkText), value...), true
		}
		return nil, false
	}
}
