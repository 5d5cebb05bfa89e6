package iceberg

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/changeevent"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
)

// placeholders are the values that stand for one which the source has left out.
type placeholders changeevent.Placeholders

// placeholdersOf returns the forms of a placeholder in a row, the shortest first. Debezium puts it into an array or a map as
// its only element, and into an array of integers byte by byte.
func placeholdersOf(text string) placeholders {
	texts := changeevent.PlaceholdersOf(text)
	if texts == nil {
		return nil
	}

	plain, id := texts[0], changeevent.PlaceholderUUID(string(texts[0]))
	forms := placeholders(slices.Clone(texts))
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

// in returns the columns of a row that have a placeholder, or nil if there are none.
func (p placeholders) in(row rows.Row) (found *leftOut) {
	for column := 0; len(p) > 0 && len(row) > 0; column++ {
		var value []byte
		if value, row = row.Next(); len(value) >= len(p[0]) && changeevent.Placeholders(p).Has(value) {
			found = found.with(column)
		}
	}
	return found
}

// leftOut has the columns of a row whose values the source has left out. Nil has none.
type leftOut struct {
	columns []int // indexes in the row
}

// with adds a column, and returns the result.
func (l *leftOut) with(column int) *leftOut {
	if l == nil {
		l = &leftOut{}
	}
	l.columns = append(l.columns, column)
	return l
}

func (l *leftOut) has(column int) bool {
	return l != nil && slices.Contains(l.columns, column)
}

// leftOutOf returns the columns that the source has left out of an event, whose row add has converted.
func (w *writer) leftOutOf(s *shape, e *event) *leftOut {
	found := w.task.placeholders.in(w.task.row)
	for _, name := range e.unavailable {
		// A field may have another name in the table. One that is null in JSON without a schema is not among the fields.
		index := e.row.Schema().FieldIndex(name)
		if i := slices.IndexFunc(s.fields, func(f connectapi.Field) bool { return f.Index == index }); i >= 0 {
			name = s.fields[i].Name
		} else if index >= 0 || e.hasSchema {
			continue
		}

		if i := slices.IndexFunc(s.layout.Names(), func(column string) bool { return w.isSameName(column, name) }); i >= 0 {
			found = found.with(i)
		}
	}
	return found
}

// fillIn copies the values that the source has left out from an older row. A value that the older row lacks too stays
// left out.
func (e *entry) fillIn(older rows.Row, olderLacks *leftOut) {
	var filled rows.Row
	var stillLacks *leftOut
	for column, row := 0, e.row; len(row) > 0; column++ {
		var value, olderValue []byte
		value, row = row.Next()
		olderValue, older = older.Next()

		switch {
		case !e.leftOut.has(column):
		case olderLacks.has(column):
			stillLacks = stillLacks.with(column)
		default:
			value = olderValue
		}
		filled = filled.Append(value)
	}
	e.row, e.leftOut = filled, stillLacks
}
