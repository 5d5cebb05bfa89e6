package sourcedb

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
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

// Clone returns a copy that shares no memory with the row.
func (r *Row) Clone() *Row {
	return &Row{slices.Clone(r.Data), slices.Clone(r.Ends), slices.Clone(r.Unavailable), slices.Clone(r.Originals)}
}

// Operation is the field op of an event.
type Operation byte

// These are the operations.
const (
	Read     Operation = 'r' // by a snapshot
	Create   Operation = 'c'
	Update   Operation = 'u'
	Delete   Operation = 'd'
	Truncate Operation = 't'
)

// Change is what has happened to a row, or with Truncate to all rows.
type Change struct {
	Table         *Table
	Operation     Operation
	Before, After *Row   // nil if the operation has none
	Source        []byte // the encoded source block
	TableNumber   uint32 // see [Version.Number]

	// IsBeforePartial says that Before has only the columns that identify the row in the log. LacksOldKey says that the
	// key of events is not among them. An update may also come without Before.
	IsBeforePartial, LacksOldKey bool

	// IsRepeated marks a change that was sent before a restart in the middle of its transaction. It is only counted.
	IsRepeated bool

	// MayBeUnfinished marks a repeated change of which only the first record was sent for certain. The others are added.
	MayBeUnfinished bool
}
