package tablescan

import (
	"bytes"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Match selects the rows that have one of many tuples in some columns.
type Match struct {
	Columns []string `json:"columns,omitempty"` // by their names in the stream; none: the key
	Values  []Tuple  `json:"values"`

	// IgnoresCase also selects the rows whose texts differ in case, accents or spaces at their ends. A database whose collation is
	// stricter must not look them up.
	IgnoresCase bool `json:"ignores_case,omitempty"`
}

// Filter applies a [Match] to rows. A nil filter accepts all. It is not safe for concurrent use.
type Filter struct {
	definition *tablestream.Definition
	plain      plainTypes
	columns    []int // none: the whole row, by its hash
	values     map[Tuple]bool
	folded     map[Tuple]bool // the values after FoldWidely; nil unless the match ignores case
	tuple      []byte

	avoidsLookups bool
}

// NewFilter returns the filter for a match, which may be nil.
func NewFilter(d *tablestream.Definition, m *Match) (f *Filter, err error) {
	if m == nil {
		return nil, nil
	}

	f = &Filter{definition: d, columns: d.Key, values: make(map[Tuple]bool, len(m.Values))}
	f.plain = plainTypesOf(d)
	if len(m.Columns) > 0 {
		f.columns, err = d.IndexesOf(m.Columns)
	}
	if m.IgnoresCase {
		f.folded = make(map[Tuple]bool, len(m.Values))
	}
	for _, tuple := range m.Values {
		if f.values[tuple] = true; m.IgnoresCase {
			f.folded[tuple.FoldWidely()] = true
		}
	}
	return f, err
}

// AvoidLookups makes [Filter.Lookup] return nil. It is for a database that has not found a row which it has.
func (f *Filter) AvoidLookups() { f.avoidsLookups = true }

// Accepts reports whether a row with all columns matches.
func (f *Filter) Accepts(row *Row) bool {
	if f == nil {
		return true
	}
	f.tuple = row.appendKey(f.tuple[:0], f.columns, f.plain)
	return f.has(f.tuple)
}

// Columns returns the indexes of the columns that decide whether a row matches. It returns none if all do.
func (f *Filter) Columns() []int {
	if f == nil {
		return nil
	}
	return f.columns
}

// AcceptsPart is like Accepts for a row that has only those of Columns, in that order.
func (f *Filter) AcceptsPart(part *Row) bool {
	f.tuple = f.tuple[:0]
	for i := range part.Len() {
		f.tuple = connectapi.AppendBlob(f.tuple, f.plain.withoutDetails(f.columns[i], part.Text(i)))
	}
	return f.has(f.tuple)
}

func (f *Filter) has(tuple []byte) bool {
	return f.values[Tuple(tuple)] || f.folded != nil && f.folded[Tuple(tuple).FoldWidely()]
}

// Lookup is a condition for a database, which holds at least for the rows that a filter accepts.
type Lookup struct {
	Columns []int         // indexes of the definition's columns
	Types   []*table.Type // integers, decimals, strings, enums, UUIDs, bytes, dates, timestamps and instants
	Values  [][]string    // each has a valid canonical text for each column
}

// Lookup returns a condition over those of the filter's columns that a database can compare, and for which canUse is true. It
// returns nil if there are none, so that all rows have to be read.
func (f *Filter) Lookup(canUse func(column int, t *table.Type) bool) *Lookup {
	if len(f.Columns()) == 0 || f.avoidsLookups {
		return nil
	}
	var tuples [][][]byte
	for tuple := range f.values {
		if texts := tuple.Texts(); len(texts) == len(f.columns) {
			tuples = append(tuples, texts)
		}
	}

	l := &Lookup{Values: make([][]string, len(tuples))}
	for i, column := range f.columns {
		t := table.TypeOf(f.definition.Columns[column].Schema.Schema)
		if !canUse(column, t) || slices.ContainsFunc(tuples, func(texts [][]byte) bool { return !canBeFound(t, texts[i]) }) {
			continue
		}

		l.Columns, l.Types = append(l.Columns, column), append(l.Types, t)
		for n, texts := range tuples {
			l.Values[n] = append(l.Values[n], string(texts[i]))
		}
	}
	if len(l.Columns) == 0 || len(tuples) == 0 {
		return nil
	}

	slices.SortFunc(l.Values, slices.Compare)
	l.Values = slices.CompactFunc(l.Values, slices.Equal)
	return l
}

// canBeFound reports whether a database finds all values that have a text. It does not if the text may stand for another
// value, which the source could not send or the target could not hold.
func canBeFound(t *table.Type, text []byte) bool {
	if _, isValid := parseValue(t, text); !isValid {
		return false
	}

	switch k := t.Kind; {
	case k == table.String, k == table.Enum:
		return !bytes.ContainsAny(text, "\x00\uFFFD")
	case k.HasDate():
		return string(text) > "1678" && string(text) < "2261" && !bytes.HasPrefix(text, []byte("1970-01-01"))
	}
	return t.Kind.IsInteger() || t.Kind == table.Decimal || t.Kind == table.UUID || t.Kind == table.Bytes
}

// List returns the values for SQL, as in "(1, 'a'), (2, 'b')". i is an index of Columns.
func (l *Lookup) List(literalOf func(i int, text string) string) string {
	rows, literals := make([]string, len(l.Values)), make([]string, len(l.Columns))
	for n, texts := range l.Values {
		for i, text := range texts {
			literals[i] = literalOf(i, text)
		}
		rows[n] = "(" + strings.Join(literals, ", ") + ")"
	}
	return strings.Join(rows, ", ")
}
