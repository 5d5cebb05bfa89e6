package tablescan

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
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

// RangeRows returns the fewest rows that a range should have in a target. It returns 0 if the target would read the whole table for
// each range. The session must have [Result.KnowsRanges].
func (c Client) RangeRows(ctx context.Context) (int64, error) {
	result, err := c.do(ctx, Request{Op: OpRangeRows}, nil)
	return result.RangeRows, err
}

// NthKey returns the place of the nth row of a range in a source, counted from 1. It reports false if the range has fewer rows.
// Rows that the rules leave out count too. It fails with ErrUnsupported if the table can't be read in ranges. The session must
// have [Result.KnowsRanges].
func (c Client) NthKey(ctx context.Context, r Range, n int) (place int64, exists bool, err error) {
	result, err := c.do(ctx, Request{Op: OpFindKey, Count: n, Query: Query{Range: &r}}, nil)
	if result.Place == nil {
		return 0, false, err
	}
	return *result.Place, true, err
}

// HighestKey is like NthKey for the last row of the table.
func (c Client) HighestKey(ctx context.Context) (place int64, exists bool, err error) {
	return c.NthKey(ctx, AllRows(), 0)
}

// DigestsIn is like [Client.DigestsWithExceptions] for the rows of a range. Any other range than [AllRows] needs a source that
// has served [Client.NthKey], or a target whose [Client.RangeRows] is not 0. Other plugins would send all rows.
func (c Client) DigestsIn(
	ctx context.Context, r Range, rowsPerSecond int, each func(key []byte, hash uint64) error,
) ([]Exception, error) {
	const hashBytes = 8
	query := Query{RowsPerSecond: rowsPerSecond}
	if r != AllRows() {
		query.Range = &r
	}

	result, err := c.do(ctx, Request{Op: OpDigests, Query: query}, func(in *connectapi.Reader) error {
		key, hash := in.Bytes(), in.Rest()
		if in.Advance(hashBytes); in.Err() != nil {
			return in.Err()
		}
		return each(key, binary.LittleEndian.Uint64(hash))
	})
	return result.Exceptions, err
}

// ChunkRows returns how many rows a source reads with one query. rowsPerSecond is 0 if there is no limit.
func ChunkRows(rowsPerSecond int) int {
	const usualRows = 100_000
	if rowsPerSecond > 0 {
		return min(rowsPerSecond, usualRows)
	}
	return usualRows
}
