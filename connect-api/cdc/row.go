package cdc

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc/internal/rules"
)

// Row holds the values of a table's row. Each is encoded with the schema of its column, as a field of a struct is.
type Row struct {
	Data []byte // the values, one after the other
	Ends []int  // where each value ends in Data

	// Unavailable lists the columns whose values the log has left out. A placeholder stands for each of them.
	Unavailable []int
}

// Reset makes the row empty and keeps its memory.
func (r *Row) Reset() {
	r.Data, r.Ends, r.Unavailable = r.Data[:0], r.Ends[:0], r.Unavailable[:0]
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
	return &Row{Data: slices.Clone(r.Data), Ends: slices.Clone(r.Ends), Unavailable: slices.Clone(r.Unavailable)}
}

// forRules returns the same row, which may be nil.
func (r *Row) forRules() *rules.Row {
	return (*rules.Row)(r)
}
