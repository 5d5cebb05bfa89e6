package tablescan

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Selector takes the keys and the texts that a worker gets from the rows of a table. It is not safe for concurrent use.
type Selector struct {
	definition *tablestream.Definition
	plain      plainTypes

	uncompared []int // the columns that are sent as null
	compared   Row   // the present row with those nulls
}

// NewSelector returns the selector for the rows of a table.
func NewSelector(d *tablestream.Definition) *Selector {
	return &Selector{definition: d, plain: plainTypesOf(d)}
}

// IgnoreWaitingColumns makes [Selector.Compared] replace the values of the columns that wait for an approval by null.
func (s *Selector) IgnoreWaitingColumns() { s.uncompared = uncomparedColumns(s.definition) }

// Compared returns a row as it is compared. The result is valid until the next call.
func (s *Selector) Compared(row *Row) *Row {
	if len(s.uncompared) == 0 {
		return row
	}
	s.compared.copyWithNulls(row, s.uncompared)
	return &s.compared
}

// AppendKey appends the key of a row.
func (s *Selector) AppendKey(dst []byte, row *Row) []byte {
	return row.appendKey(dst, s.definition.Key, s.plain)
}

// PlainText returns the text of a column without details, as a [Match] has it.
func (s *Selector) PlainText(row *Row, column int) []byte {
	return s.plain.withoutDetails(column, row.Text(column))
}

// ExactText returns the text of a column with all details, followed by its original if it has one.
func (s *Selector) ExactText(row *Row, column int) []byte {
	if column < len(row.hasForms) && row.hasForms[column] {
		return row.withOriginal(column, row.exact.Text(column))
	}
	return row.withOriginal(column, row.Text(column))
}

// uncomparedColumns returns the indexes of the columns that wait for an approval. The source sends null for them, while a target
// keeps the values that it got before. A table without a key has none, since all its columns identify a row.
func uncomparedColumns(d *tablestream.Definition) (indexes []int) {
	if len(d.Key) == 0 {
		return nil
	}

	for i, c := range d.Columns {
		var waits, hasOtherValues bool // merged tables can differ in that
		for _, h := range d.Hidden {
			if h.HasName(c.NameInRules()) {
				isWait := h.How == tablestream.Waiting && !h.IsPartial()
				waits, hasOtherValues = waits || isWait, hasOtherValues || !isWait
			}
		}
		if waits && !hasOtherValues && !slices.Contains(d.Key, i) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}
