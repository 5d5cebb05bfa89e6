package buffers

import (
	"slices"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// Placeholders are the values that stand for one which the source has left out.
type Placeholders changeevent.Placeholders

// PlaceholdersOf returns the forms of a placeholder in a row, the shortest first. Debezium puts it into an array or a map as
// its only element, and into an array of integers byte by byte.
func PlaceholdersOf(text string) Placeholders {
	texts := changeevent.PlaceholdersOf(text)
	if texts == nil {
		return nil
	}

	plain, id := texts[0], changeevent.PlaceholderUUID(string(texts[0]))
	forms := Placeholders(slices.Clone(texts))
	for _, element := range append(texts, id[:]) {
		forms = append(forms, rows.Row{}.Append(element))
	}

	var integers rows.Row
	for _, b := range plain {
		integers = integers.AppendInt(int64(b))
	}
	forms = append(forms, integers, rows.Row{}.Append(plain).Append(plain))
	slices.SortFunc(forms, func(a, b []byte) int { return len(a) - len(b) })
	return forms
}

// In returns the columns of a row that have a placeholder, or nil if there are none.
func (p Placeholders) In(row rows.Row) (found *LeftOut) {
	for column := 0; len(p) > 0 && len(row) > 0; column++ {
		var value []byte
		if value, row = row.Next(); len(value) >= len(p[0]) && changeevent.Placeholders(p).Has(value) {
			found = found.With(column)
		}
	}
	return found
}

// LeftOut has the columns of a row whose values the source has left out. Nil has none.
type LeftOut struct {
	columns []int // indexes in the row
}

// With adds a column, and returns the result.
func (l *LeftOut) With(column int) *LeftOut {
	if l == nil {
		l = &LeftOut{}
	}
	l.columns = append(l.columns, column)
	return l
}

func (l *LeftOut) has(column int) bool {
	return l != nil && slices.Contains(l.columns, column)
}

// FillIn copies the values that the source has left out from an older row. A value that the older row lacks too stays
// left out.
func (e *Entry) FillIn(older rows.Row, olderLacks *LeftOut) {
	var filled rows.Row
	var stillLacks *LeftOut
	for column, row := 0, e.Row; len(row) > 0; column++ {
		var value, olderValue []byte
		value, row = row.Next()
		olderValue, older = older.Next()

		switch {
		case !e.LeftOut.has(column):
		case olderLacks.has(column):
			stillLacks = stillLacks.With(column)
		default:
			value = olderValue
		}
		filled = filled.Append(value)
	}
	e.Row, e.LeftOut = filled, stillLacks
}
