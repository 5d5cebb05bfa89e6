package replica

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// KeysFor is for a [Scanner] that can only find rows by their whole keys. It returns the keys that a filter may accept, each with
// the canonical texts of its columns in the order of [Table.Key]. Those are signed integers or texts. It returns nil if all rows
// have to be read.
func (t *Table) KeysFor(scanned []Column, f *tablescan.Filter) (keys [][]string) {
	lookup := f.Lookup(func(column int, of *table.Type) bool {
		isPlain := of.Kind.IsInteger() && !of.IsUnsigned || of.Kind == table.String || of.Kind == table.UUID
		return isPlain && scanned[column].IsKey && scanned[column].Type.Kind == of.Kind
	})
	if lookup == nil {
		return nil
	}

	keys = make([][]string, len(lookup.Values))
	for _, i := range t.Key {
		at := slices.IndexFunc(lookup.Columns, func(column int) bool { return scanned[column].ID == t.Columns[i].ID })
		if at < 0 {
			return nil
		}
		for n, texts := range lookup.Values {
			keys[n] = append(keys[n], texts[at])
		}
	}
	return keys
}
