package verify

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/rest/api"
)

// A report names at most so many rows of a table, with so many bytes.
const (
	maxNamedRows  = 100
	maxNamedBytes = 256 << 10
)

// findings collects the differences of a table.
type findings struct {
	*Table
	report         api.TableVerification
	isOnlyForSmall bool

	differing  []tablescan.Tuple // the keys that a repair has to send
	deletes    int64             // about how many rows a repair would delete
	namedBytes int
}

func (f *findings) add(d difference) {
	r, kind := &f.report, api.RowChanged
	switch surplus := d.target.rows - d.source.rows; {
	case d.isUndecided:
		kind, r.Undecided = api.RowUndecided, r.Undecided+1
	case surplus > 0:
		kind, r.Extra, f.deletes = api.RowExtra, r.Extra+surplus, f.deletes+surplus
	case surplus < 0:
		kind, r.Missing = api.RowMissing, r.Missing-surplus
	default:
		r.Changed++
	}
	if !d.isUndecided {
		f.differing = append(f.differing, d.key)
	}

	named := f.describe(d, kind)
	for _, c := range named.Columns {
		if r.Columns == nil {
			r.Columns = map[string]int64{}
		}
		r.Columns[c.Name]++
	}

	// Undecided keys leave most of the room to those that differ.
	hasRoom := len(r.Rows) < maxNamedRows && f.namedBytes < maxNamedBytes && (!d.isUndecided || r.Undecided <= maxNamedRows/5)
	if hasRoom {
		r.Rows, f.namedBytes = append(r.Rows, named), f.namedBytes+len(d.key)+len(d.source.row)+len(d.target.row)
	}
}

// describe names a row by its key, or if its table has none by all its values.
func (f *findings) describe(d difference, kind string) api.RowDifference {
	columns := f.Definition.Columns
	named := api.RowDifference{Kind: kind}
	source, target := padded(d.source.row.Texts(), len(columns)), padded(d.target.row.Texts(), len(columns))
	isMasked := func(column int) bool { return slices.Contains(f.Masked, columns[column].Name) }

	key := padded(d.key.Texts(), len(f.Definition.Key))
	for i, column := range f.Definition.Key {
		named.Key = append(named.Key, api.KeyValue{Name: columns[column].Name, Value: shown(key[i])})
	}
	if len(f.Definition.Key) == 0 {
		for i, text := range padded(cmp.Or(d.source.row, d.target.row).Texts(), len(columns)) {
			if !isMasked(i) {
				named.Key = append(named.Key, api.KeyValue{Name: columns[i].Name, Value: shown(text)})
			}
		}
	}

	for i := 0; kind == api.RowChanged && i < len(columns); i++ {
		switch {
		case bytes.Equal(source[i], target[i]) && (source[i] == nil) == (target[i] == nil):
		case isMasked(i):
			named.Columns = append(named.Columns, api.ColumnDifference{Name: columns[i].Name, IsMasked: true})
		default:
			named.Columns = append(named.Columns, api.ColumnDifference{Name: columns[i].Name, Source: shown(source[i]), Target: shown(target[i])})
		}
	}
	return named
}

// padded returns so many texts, whatever a plugin has sent.
func padded(texts [][]byte, count int) [][]byte {
	return append(texts, make([][]byte, max(count-len(texts), 0))...)[:count]
}

func shown(text []byte) *string {
	if text == nil {
		return nil
	}
	return new(strings.ToValidUTF8(string(text), "\uFFFD"))
}

// sortRows orders the named rows by their keys, with shorter texts first so that numbers ascend.
func sortRows(rows []api.RowDifference) {
	textOf := func(v api.KeyValue) string { return *cmp.Or(v.Value, new("")) }
	slices.SortFunc(rows, func(a, b api.RowDifference) int {
		return slices.CompareFunc(a.Key, b.Key, func(x, y api.KeyValue) int {
			return cmp.Or(len(textOf(x))-len(textOf(y)), strings.Compare(textOf(x), textOf(y)))
		})
	})
}

// WithoutValues returns a report for a user who may not read the table. It has counts and the names of columns.
func WithoutValues(r api.TableVerification) api.TableVerification {
	r.Rows, r.HidesValues = nil, true
	if r.Verdict == api.VerdictFailed {
		r.Cause = "an error, which may quote values, is only shown to users who may read the topic " + r.Topic
	}
	return r
}
