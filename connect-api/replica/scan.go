package replica

import (
	"context"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// Scanner is a [Target] whose rows can be read, so that they can be verified.
type Scanner interface {
	Target

	// CheckColumns returns an error that wraps tablescan.ErrAltered if a table lacks one of some columns, or has it with another type.
	CheckColumns(ctx context.Context, t *Table, columns []Column) error

	// Scan calls emit with the canonical texts that the rows of a table have in some columns. It sees all that was written. It may
	// leave out the rows that the filter refuses, whose indexes are those of the columns. emit may change the row.
	Scan(ctx context.Context, t *Table, columns []Column, f *tablescan.Filter, emit func(*tablescan.Row) error) error

	// NoteDetails is called before a scan, and sets the type of each column with table.Type.WithDetails. The details are the
	// differences between equal values that the target keeps, such as that between 1.5 and 1.50. Scan must make its texts with
	// those types. A comparison ignores all other details.
	NoteDetails(ctx context.Context, t *Table, columns []Column) error
}

// RangeScanner is a [Scanner] whose tables can be compared range by range. A range is a scope with one span of whole numbers.
type RangeScanner interface {
	ScopeScanner

	// RangeRows returns the fewest rows that a range of a column should have, so that reading all ranges costs little more than
	// one scan. That is 1 if an index finds them. It returns 0 if the table should be read whole.
	RangeRows(ctx context.Context, t *Table, column int) (int64, error)
}

// ComparisonChecker is a [Scanner] that can tell whether a table may be resynced by comparison, even if another tool has
// filled it. Such a resync writes new changes beside outdated rows, which may violate a constraint that the source obeys.
type ComparisonChecker interface {
	// WhyNotCompared returns a clause such as "it has triggers" if a table has to be loaded, and else "".
	WhyNotCompared(ctx context.Context, t *Table) (string, error)
}
