package reads

import (
	"context"
	"encoding/binary"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// RangeRows returns the fewest rows that a range should have in a target. It returns 0 if the target would read the whole table for
// each range.
func (c Client) RangeRows(ctx context.Context) (int64, error) {
	result, err := c.do(ctx, Request{Op: OpRangeRows}, nil)
	return result.RangeRows, err
}

// NthKey returns the place of the nth row of a range in a source, counted from 1. It reports false if the range has fewer rows.
// Rows that the rules leave out count too. It fails with ErrUnsupported if the table can't be read in ranges.
func (c Client) NthKey(ctx context.Context, r tablescan.Range, n int) (place int64, exists bool, err error) {
	result, err := c.do(ctx, Request{Op: OpFindKey, Count: n, Query: Query{Range: &r}}, nil)
	if result.Place == nil {
		return 0, false, err
	}
	return *result.Place, true, err
}

// HighestKey is like NthKey for the last row of the table.
func (c Client) HighestKey(ctx context.Context) (place int64, exists bool, err error) {
	return c.NthKey(ctx, tablescan.AllRows(), 0)
}

// DigestsIn is like [Client.DigestsWithExceptions] for the rows of a range. Any other range than [tablescan.AllRows] needs a source that
// has served [Client.NthKey], or a target whose [Client.RangeRows] is not 0.
func (c Client) DigestsIn(
	ctx context.Context, r tablescan.Range, rowsPerSecond int, each func(key []byte, hash uint64) error,
) ([]tablescan.Exception, error) {
	const hashBytes = 8
	query := Query{RowsPerSecond: rowsPerSecond}
	if r != tablescan.AllRows() {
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
