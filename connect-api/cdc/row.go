package cdc

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// Row holds the values of a table's row. Each is encoded with the schema of its column, as a field of a struct is.
type Row struct {
	Data []byte // the values, one after the other
	Ends []int  // where each value ends in Data

	// Unavailable lists the columns whose values the log has left out. A placeholder stands for each of them.
	Unavailable []int

	// Originals has the values that their fields do not hold, by their indexes in the row. Only table streams use them.
	Originals tablestream.Originals
}

// Reset makes the row empty and keeps its memory.
func (r *Row) Reset() {
	r.Data, r.Ends, r.Unavailable, r.Originals = r.Data[:0], r.Ends[:0], r.Unavailable[:0], r.Originals[:0]
}

// Value returns the encoded value of a column.
func (r *Row) Value(column int) []byte {
	if column == 0 {
		return r.Data[:r.Ends[0]]
	}
	return r.Data[r.Ends[column-1]:r.Ends[column]]
}

// clone returns a copy that shares no memory with the row.
func (r *Row) clone() *Row {
	return &Row{slices.Clone(r.Data), slices.Clone(r.Ends), slices.Clone(r.Unavailable), slices.Clone(r.Originals)}
}

// forRules returns the same row, which may be nil.
func (r *Row) forRules() *rules.Row {
	return (*rules.Row)(r)
}
