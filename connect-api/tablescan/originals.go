package tablescan

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A target keeps a value that the type of its column lacks in one of two places. The cell may take the source's text, as in SQLite.
// Otherwise the cell has a replacement, and the text is in the column _originals. The rows of a scan have those texts beside
// their columns, so that hashes and comparisons see them, while keys and matches do not.

// AddOriginal adds the text that the row's _originals has for a column. The columns must come in their order.
func (r *Row) AddOriginal(column int, text []byte) {
	r.originals = r.originals.Append(tablestream.Original{Column: column, Data: text})
}

// withOriginal returns the text of a column for a comparison, followed by its original if it has one.
func (r *Row) withOriginal(column int, text []byte) []byte {
	o, exists := r.originals.Of(column)
	if !exists {
		return text
	}

	if text == nil {
		text = []byte("null")
	}
	return slices.Concat(text, []byte(" (original: "), o.Data, []byte(")"))
}

// lostValue is a value of the present row that its field or the limits of its column do not hold.
type lostValue struct {
	exists   bool
	isInCell bool   // the target stores the text in the column itself
	text     []byte // as the source has it
}

// noteLost notes a lost value, unless its column has one. reason is for a target that does not keep it.
func (e *Encoder) noteLost(column int, v lostValue, reason string) {
	if e.lost[column].exists {
		return
	}

	v.exists = true
	e.lost[column], e.hadOriginals = v, true
	if !v.isInCell && !e.limits[column].KeepsOriginals {
		e.replaced[column] = Exception{Replaced, e.definition.Columns[column].Name, reason, e.replaced[column].Count + 1}
	}
}

func (e *Encoder) storedFormsOf(column int) tablestream.Forms {
	return tablestream.Forms(e.limits[column].StoredForms)
}

// addOriginals adds to the present row what the target should have in _originals.
func (e *Encoder) addOriginals() {
	for column, v := range e.lost {
		if v.exists && !v.isInCell && e.limits[column].KeepsOriginals {
			e.row.AddOriginal(column, v.text)
		}
	}
}
