package rows

import (
	"slices"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// takeover is a column that has got the name of another one.
type takeover struct {
	from, to string
	aside    string // the new name of the column that was called to; empty: it was dropped
}

// checkNames follows a column that has taken over the name of another, or notes the signs that one may have.
func (e *evolver) checkNames(columns []iceberg.NestedField, fields []connectapi.Field) []iceberg.NestedField {
	names := make([]string, len(fields))
	for i, f := range fields {
		names[i] = f.Name
	}

	if t, isFound := findTakeover(e.Previous, names); isFound && e.canFollow(t, columns, fields) {
		e.Previous, e.hasDoubtfulNames = names, true
		return e.follow(t, columns)
	}

	doubts := changeevent.ColumnChange{
		Before:     e.Previous,
		After:      names,
		KeepsOrder: e.KeepsOrder,
		CanBe:      func(gone, name string) bool { return e.canBe(columns, gone, fields[slices.Index(names, name)]) },
	}.Doubts()
	e.doubts, e.hasDoubtfulNames = append(e.doubts, doubts...), len(doubts) > 0
	return columns
}

// findTakeover recognizes a name that has passed other columns, and is now in the place of one that is gone. Nothing else
// may have changed, except that a new name is in its old place.
//
// Names that only change their order are no takeover. A table that is created again with its rows gives the same events.
func findTakeover(before, after []string) (t takeover, isFound bool) {
	i := 0
	for i < min(len(before), len(after)) && before[i] == after[i] {
		i++
	}
	if i >= min(len(before), len(after)) {
		return t, false
	}

	t.to = before[i]
	expected := slices.Clone(before[i+1:])
	if after = after[i:]; !slices.Contains(before, after[0]) {
		t.aside, after = after[0], after[1:]
	}

	place := slices.Index(after, t.to)
	if place < 1 || place >= len(expected) {
		return t, false
	}
	t.from, expected[place] = expected[place], t.to
	return t, slices.Equal(expected, after)
}

// canFollow reports whether a takeover is what has happened in the source, and the table can do the same.
func (e *evolver) canFollow(t takeover, columns []iceberg.NestedField, fields []connectapi.Field) bool {
	from, to := indexOfName(columns, t.from, false), indexOfName(columns, t.to, false)
	if !e.KeepsOrder || from < 0 || to < 0 {
		return false
	}
	if slices.Contains(e.Kept, columns[from].ID) || slices.Contains(e.Kept, columns[to].ID) {
		return false
	}

	fits := func(column int, name string) bool {
		return e.Fits(columns[column].Type, fields[e.indexOfField(fields, name)].Schema)
	}
	canPutAside := t.aside == "" || indexOfName(columns, t.aside, true) < 0 && fits(to, t.aside)
	return canPutAside && fits(from, t.to)
}

func (e *evolver) follow(t takeover, columns []iceberg.NestedField) []iceberg.NestedField {
	from, to := indexOfName(columns, t.from, false), indexOfName(columns, t.to, false)
	columns[from].Name = t.to
	e.doubt("column %s was taken to be renamed to %s, which is wrong if it was dropped and %[2]s is a new column", t.from, t.to)

	if t.aside == "" {
		return slices.Delete(columns, to, to+1)
	}
	columns[to].Name = t.aside
	e.doubt("the former %s was taken to be renamed to %s", t.to, t.aside)
	return columns
}

// canBe reports whether the column that is gone has the type of a field that is not in the key.
func (e *evolver) canBe(columns []iceberg.NestedField, gone string, f connectapi.Field) bool {
	i, j := indexOfName(columns, gone, e.IgnoreCase), indexOfName(columns, f.Name, true)
	if i < 0 || j < 0 || slices.Contains(e.key, columns[j].ID) {
		return false
	}
	if !isPrimitive(f.Schema) {
		return e.Fits(columns[i].Type, f.Schema)
	}

	// The table's owner may have chosen other types than the sink would.
	wanted, err := primitiveTypeOf(f.Schema, e.TimesAsMicros)
	return columns[i].Type.Equals(columns[j].Type) || err == nil && columns[i].Type.Equals(wanted)
}
