package targetrows

import (
	"slices"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// ScopeColumns returns the columns of a table that decide whether a row is in a scope.
func ScopeColumns(t *replica.Table, scope *replica.Scope) (deciding []replica.Column) {
	for _, i := range scope.Columns() {
		deciding = append(deciding, t.Columns[i])
	}
	return deciding
}

// UnitOf returns the factor that makes a scope's number of a stored one, or 0 if the type is not stored as an integer.
func UnitOf(t *table.Type) int64 {
	switch rows.ExactType(t, func() int { return 0 }).(type) {
	case iceberg.DateType:
		return (24 * time.Hour).Microseconds()
	case iceberg.Int32Type, iceberg.Int64Type, iceberg.TimestampType, iceberg.TimestampTzType:
		return 1
	}
	return 0
}

// InScope returns a function that reports whether a row is in the scope of a step. The row has some columns of the step's
// table, among them those of [ScopeColumns]. Without a scope all rows are. The function is not safe for concurrent use.
func InScope(s *replica.Step, read []replica.Column) func(rows.Row) bool {
	scope := s.Scope
	if scope == nil {
		return func(rows.Row) bool { return true }
	}
	hasShard := func(row rows.Row) bool { return len(scope.Shards) == 0 || scope.HasShard(string(row.Field(0))) }
	if scope.Column < 0 {
		return hasShard
	}

	c := s.Table.Columns[scope.Column]
	at := slices.IndexFunc(read, func(other replica.Column) bool { return other.ID == c.ID })
	unit, appendText, text := UnitOf(c.Type), rows.CanonicalText(c.Type), []byte{}
	return func(row rows.Row) bool {
		switch value := row.Field(at); {
		case !hasShard(row):
			return false
		case value == nil:
			return scope.HasNull
		case unit != 0:
			return scope.HasNumber(rows.Int(value) * unit)
		default:
			text = appendText(text[:0], value)
			return scope.HasText(scope.Column, text)
		}
	}
}
