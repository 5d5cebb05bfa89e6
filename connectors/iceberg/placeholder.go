package iceberg

import (
	"slices"

	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/internal/changeevent"
)

// placeholders are the values that stand for one which the source has left out.
type placeholders changeevent.Placeholders

// placeholdersOf returns the forms of a placeholder in a row, the shortest first. Debezium puts it into an array or a map as
// its only element, and into an array of integers byte by byte.
func placeholdersOf(text string) placeholders {
	if text == "" {
		return nil
	}

	plain, id := []byte(text), changeevent.PlaceholderUUID(text)
	forms := placeholders(changeevent.PlaceholdersOf(text))
	for _, element := range [][]byte{plain, id[:], []byte(id.String())} {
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

func (p placeholders) has(value []byte) bool {
	return changeevent.Placeholders(p).Has(value)
}

// areIn reports whether a column of a row has a placeholder.
func (p placeholders) areIn(row rows.Row) bool {
	for len(p) > 0 && len(row) > 0 {
		var value []byte
		if value, row = row.Next(); len(value) >= len(p[0]) && p.has(value) {
			return true
		}
	}
	return false
}

// fillIn returns a row with the values of an older one in place of its placeholders.
func (p placeholders) fillIn(row, older rows.Row) (filled rows.Row) {
	for len(row) > 0 {
		var value, olderValue []byte
		value, row = row.Next()
		if olderValue, older = older.Next(); p.has(value) {
			value = olderValue
		}
		filled = filled.Append(value)
	}
	return filled
}
