package tableread

import (
	"math"
	"strconv"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// BoundFinder finds the ends of a table's chunks. A database counts the rows of a chunk for that, which adds half to the work of
// reading them. So where integer keys have been dense, it is only asked for the first key at a certain distance.
type BoundFinder struct {
	Scan          sourcedb.Scan
	ChunkRows     int
	HasIntegerKey bool // each bound is one unique integer, in decimal digits

	shortcuts int // how many more chunks are not counted
}

// Next returns the end of the chunk that follows a bound.
func (f *BoundFinder) Next(after []string) ([]string, error) {
	const shortcutsPerCount, maxKeysPerRow = 15, 4
	rows := int64(max(f.ChunkRows, 1))
	from, isInteger := f.integerOf(after)

	if to := from + rows - 1; isInteger && f.shortcuts > 0 && hasSameWidth(from, to) {
		f.shortcuts--
		return f.Scan.NextBound(sourcedb.Chunk{After: sourcedb.Bound{strconv.FormatInt(to, 10)}}, 1)
	}

	last, err := f.Scan.NextBound(sourcedb.Chunk{After: after}, int(rows))
	if to, ok := f.integerOf(last); isInteger && ok && uint64(to-from) <= uint64(maxKeysPerRow*rows) {
		f.shortcuts = shortcutsPerCount
	}
	return last, err
}

func (f *BoundFinder) integerOf(b []string) (int64, bool) {
	if !f.HasIntegerKey || len(b) != 1 {
		return 0, false
	}
	n, err := strconv.ParseInt(b[0], 10, 64)
	return n, err == nil
}

// hasSameWidth reports whether each integer type of SQL that holds a number also holds a later one, which may have overflowed.
func hasSameWidth(from, to int64) bool {
	crosses := func(highest int64) bool { return from <= highest && highest < to }
	return from <= to && !crosses(math.MaxInt16) && !crosses(math.MaxInt32)
}
