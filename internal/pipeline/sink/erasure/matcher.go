package erasure

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// relation is the result of matching a row against the keys. If several apply to a row, the highest is used.
type relation int

const (
	unrelated relation = iota
	similar            // its key differs only in letter case or trailing spaces, which the source may ignore
	unknown            // it lacks a column of the key, or is from before a rule began to hash that
	embeds
	hasKey
)

// matcher applies an [erasures.Match] to the rows of a table.
type matcher struct {
	erasures.Match
	keys   map[tablescan.Tuple][]int // with their positions in the Match
	isSeen []bool                    // by those positions

	looseKeys map[string]bool // the result of looseForm for each key

	// positions has the scanned columns for each name in the source. After a change of its type, a column's old values are
	// in another.
	positions map[string][]int

	// casts has those of the converted columns by their positions. Their texts are compared as the source has them.
	casts map[int]*columntypes.Cast

	hashed []int // the fields in which the keys have hashes
}

func (t *Table) newMatcher(match erasures.Match) *matcher {
	m := &matcher{Match: match, keys: map[tablescan.Tuple][]int{}, positions: map[string][]int{}}
	m.isSeen, m.casts = make([]bool, len(match.Keys)), map[int]*columntypes.Cast{}
	use := func(f erasures.Field) {
		columns := t.columnsOf(f)
		m.positions[f.Name] = t.useAll(columns)
		for _, i := range columns {
			if t.Shape.Columns[i].IsCast() {
				m.casts[t.use(i)] = t.Casts[i]
			}
		}
	}
	if len(m.Path) > 0 {
		use(erasures.Field{Name: m.Path[0]})
	}

	normalizers := make([]tablescan.Normalizer, len(m.Fields))
	for i, f := range m.Fields {
		if isColumn := len(m.Path) == 0 || len(m.Path) == 1 && f.IsOfParent; !isColumn {
			continue
		}
		if use(f); len(m.positions[f.Name]) > 0 {
			normalizers[i] = t.scanned[m.positions[f.Name][0]].NormalForm.Normalizer()
		}
	}

	m.looseKeys = map[string]bool{}
	for at, key := range m.Keys {
		texts := key.Texts()
		m.looseKeys[string(looseForm(texts))] = true
		for i := range min(len(texts), len(normalizers)) {
			// The target has given the column another type, so the key is also looked for in the form in which it is stored.
			if normalizers[i] != nil {
				texts[i] = normalizers[i]([]byte{}, texts[i])
			}
		}
		m.keys[key] = append(m.keys[key], at)
		if normalized := tablescan.TupleOf(texts...); normalized != key {
			m.keys[normalized] = append(m.keys[normalized], at)
		}
	}
	return m
}

// columnsOf returns the columns with the values of a field. An archive may be older than an edit of rename.
func (t *Table) columnsOf(f erasures.Field) []int {
	inSource := cmp.Or(f.RenamedFrom, f.Name)
	if columns := t.columnsWhere(func(c shapes.Column) bool { return c.NameInRules() == inSource }); len(columns) > 0 {
		return columns
	}
	return t.columnsWhere(func(c shapes.Column) bool { return c.Source == f.Name })
}

// looseForm returns the same bytes for all keys that differ only in letter case or trailing spaces.
func looseForm(texts [][]byte) (form []byte) {
	for _, text := range texts {
		form = append(append(form, bytes.ToLower(bytes.TrimRight(text, " "))...), 0)
	}
	return form
}

// isHash reports whether a text has the form that the mask "hash" gives it.
func isHash(text []byte) bool {
	return len(text) == 2*sha256.Size && len(bytes.TrimLeft(text, "0123456789abcdef")) == 0
}

// hashedFields returns the fields in which all keys of a match have hashes.
func hashedFields(match erasures.Match) (fields []int) {
	for i := range match.Fields {
		if !slices.ContainsFunc(match.Keys, func(key tablescan.Tuple) bool { return !isHash(key.Texts()[i]) }) {
			fields = append(fields, i)
		}
	}
	return fields
}

// object returns the canonical text of a field, or nil for null.
type object func(name string) []byte

func (m *matcher) relationOf(row *tablescan.Row) (r relation) {
	root := func(name string) []byte {
		for _, i := range m.positions[name] {
			if text := row.Text(i); text != nil && m.casts[i] != nil {
				return m.casts[i].Restore([]byte{}, text)
			} else if text != nil {
				return text
			}
		}
		return nil
	}
	if len(m.Path) == 0 {
		return m.compare(root, root)
	}

	for _, i := range m.positions[m.Path[0]] {
		r = max(r, m.search(root, row.Text(i), m.Path[1:]))
	}
	return min(r, embeds)
}

// search looks for the keys in the text of an embedded row or of an array of rows, at the end of a path.
func (m *matcher) search(parent object, text []byte, path []string) (r relation) {
	if len(text) == 0 {
		return unrelated
	}
	parts, isValid := partsOf(string(text))
	if !isValid {
		return unknown
	}

	if text[0] == '[' {
		for _, element := range parts {
			r = max(r, m.search(parent, element, path))
		}
		return r
	}

	own := func(name string) []byte {
		for pair := range slices.Chunk(parts, 2) {
			if len(pair) == 2 && string(pair[0]) == name {
				return pair[1]
			}
		}
		return nil
	}
	if len(path) > 0 {
		return m.search(own, own(path[0]), path[1:])
	}
	return m.compare(parent, own)
}

func (m *matcher) compare(parent, own object) relation {
	texts := make([][]byte, len(m.Fields))
	for i, f := range m.Fields {
		if texts[i] = own(f.Name); f.IsOfParent {
			texts[i] = parent(f.Name)
		}
		if texts[i] == nil || slices.Contains(m.hashed, i) && !isHash(texts[i]) {
			return unknown
		}
	}

	found := m.keys[tablescan.TupleOf(texts...)]
	if len(found) == 0 {
		if m.looseKeys[string(looseForm(texts))] {
			return similar
		}
		return unrelated
	}
	for _, at := range found {
		m.isSeen[at] = true
	}
	return hasKey
}

// partsOf returns the elements in a text of [tablescan.AppendList], or the names and values in one of
// [tablescan.AppendEntries].
func partsOf(text string) (parts [][]byte, isValid bool) {
	for len(text) > len("[]") {
		text = text[1:] // a bracket, a comma or a colon
		if rest, isNull := strings.CutPrefix(text, "null"); isNull {
			parts, text = append(parts, nil), rest
			continue
		}

		quoted, err := strconv.QuotedPrefix(text)
		if err != nil {
			return nil, false
		}
		part, _ := strconv.Unquote(quoted) // it has just been checked
		parts, text = append(parts, []byte(part)), text[len(quoted):]
	}
	return parts, true
}
