package tablescan

import (
	"errors"
	"math"
	"strconv"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Range selects the rows whose first key column has a number from the first to the second, including both. Only whole numbers
// have the same order in all systems. A range that ends with math.MaxInt64 also has all larger numbers, null, and whatever else a
// target may hold there. So ranges that cover all numbers have each row once.
type Range tablestream.Span

// AllRows returns the range that has the whole table, whatever its key is.
func AllRows() Range { return Range{math.MinInt64, math.MaxInt64} }

// CanHaveRanges reports whether the key of a table begins with a whole number.
func CanHaveRanges(d *tablestream.Definition) bool {
	if len(d.Key) == 0 {
		return false
	}
	t := table.TypeOf(d.Columns[d.Key[0]].Schema.Schema)
	return t.Kind.IsInteger() || t.Kind == table.Decimal && t.HasScale && t.Scale == 0
}

// PlaceOf returns the number by which a canonical text belongs to a range. Nil is null.
func PlaceOf(text []byte) int64 {
	n, err := strconv.ParseInt(string(text), 10, 64) // a number beyond a limit becomes that limit
	if errors.Is(err, strconv.ErrSyntax) {
		return math.MaxInt64
	}
	return n
}

// Has reports whether a row belongs to the range, given the canonical text of its first key column.
func (r Range) Has(text []byte) bool {
	n := PlaceOf(text)
	return r[0] <= n && n <= r[1]
}

// IsNarrowerThan reports whether the range has at most so many numbers.
func (r Range) IsNarrowerThan(count int64) bool { return uint64(r[1]-r[0]) < uint64(count) }

// Values returns the numbers of the range.
func (r Range) Values() tablestream.Values { return tablestream.ValuesIn(tablestream.Span(r)) }
