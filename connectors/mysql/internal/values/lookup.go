package values

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// maxLookupKeys limits the keys in one query.
const maxLookupKeys = 500

// mayBeUnlogged reports whether a full row image may lack the column. MariaDB 11.8 leaves all generated columns out of
// updates and deletes, and out of the inserts that follow one of those in the same statement.
func (c *column) mayBeUnlogged() bool {
	return c.IsGenerated && c.options.IsMariaDB
}

// Unlogged returns the names of the selected generated columns that no image of an event has.
func (r *ImageReader) Unlogged(rows Rows) (names []string) {
	if !r.mayLackGenerated || r.readHeader(&cursor{rest: rows.Data}, rows.Kind) != nil { // Read returns that error
		return nil
	}

	for _, c := range r.table.columns {
		if c.mayBeUnlogged() && !r.before.columns.has(c.index) && !r.after.columns.has(c.index) {
			names = append(names, c.Name)
		}
	}
	return names
}

// Lookup completes the after images of one rows event with the generated columns that their rows have by now.
type Lookup struct {
	// Table has the columns to query: those of the key, and then the selected ones.
	Table *Table

	// NullsGoneRows makes the values of a row that is gone null. Otherwise they stay unavailable.
	NullsGoneRows bool

	keySize    int
	keys       []string // encoded, of the after images that are not completed yet
	conditions []string // one for each key
	present    map[string]*sourcedb.Row
	completed  sourcedb.Row
}

// NewLookup returns the lookup for an event. Its error says why the rows can't be looked up.
func (t *Table) NewLookup(m *replication.TableMapEvent, rows Rows) (*Lookup, error) {
	key, err := t.keyTable()
	if err != nil {
		return nil, err
	}
	images, err := key.NewImageReader(m)
	if err != nil {
		return nil, err
	}

	l := &Lookup{
		Table:   &Table{definition: t.definition, columns: slices.Concat(key.columns, t.columns)},
		keySize: len(key.columns),
		present: map[string]*sourcedb.Row{},
	}
	return l, images.Read(rows, func(_, after *sourcedb.Row) error {
		if after == nil {
			return nil
		}
		condition, err := images.afterCondition(rows.Data)
		l.keys, l.conditions = append(l.keys, string(after.Data)), append(l.conditions, condition)
		return err
	})
}

// keyTable returns a Table for the columns of the key, in modes that round nothing.
func (t *Table) keyTable() (*Table, error) {
	if len(t.definition.Key) == 0 {
		return nil, errors.New("the table has no key")
	}

	var indexes []int
	for _, name := range t.definition.Key {
		indexes = append(indexes, t.definition.Column(name))
	}
	slices.Sort(indexes)
	return NewTable(t.definition, indexes, &Options{IsMariaDB: true})
}

// afterCondition returns a condition for the values of the after image that was read last.
func (r *ImageReader) afterCondition(data []byte) (string, error) {
	var terms []string
	for _, c := range r.table.columns {
		cell := r.after.cells[c.index]
		if cell.state != cellValue {
			return "", fmt.Errorf("the row image lacks column %s of the key", c.Name)
		}

		literal, err := c.literalOf(r.formats[c.index], data[cell.start:cell.end])
		if err != nil {
			return "", err
		}
		terms = append(terms, c.quotedName()+" = "+literal)
	}
	return strings.Join(terms, " AND "), nil
}

// literalOf returns a value of a row image as an SQL literal. A TIMESTAMP is in UTC.
func (c *column) literalOf(f format, raw []byte) (string, error) {
	if c.family == floatFamily {
		return strconv.FormatFloat(readFloat(raw), 'e', -1, 64), nil
	}
	text, err := c.appendKeyText(nil, f, raw)
	return c.literalOfKeyText(text), err
}

// KeyHasType reports whether a column of the key has one of some types.
func (l *Lookup) KeyHasType(types ...string) bool {
	return slices.ContainsFunc(l.Table.columns[:l.keySize], func(c *column) bool { return slices.Contains(types, c.Type) })
}

// Conditions returns the conditions of the queries that together find all rows.
func (l *Lookup) Conditions() iter.Seq[string] {
	return func(yield func(string) bool) {
		for conditions := range slices.Chunk(l.conditions, maxLookupKeys) {
			if !yield(strings.Join(conditions, " OR ")) {
				return
			}
		}
	}
}

// Add takes a row of such a query. It never fails.
func (l *Lookup) Add(row *sourcedb.Row) error {
	key := row.Data[:row.Ends[l.keySize-1]]
	l.present[string(key)] = &sourcedb.Row{Data: slices.Clone(row.Data), Ends: slices.Clone(row.Ends), Originals: slices.Clone(row.Originals)}
	return nil
}

// Complete must be called with each after image in turn. It returns the image with its generated columns, which is valid
// until the next call, and reports whether the table still has that row with the same values.
func (l *Lookup) Complete(after *sourcedb.Row) (_ *sourcedb.Row, isCurrent bool) {
	present := l.present[l.keys[0]]
	l.keys, isCurrent = l.keys[1:], present != nil

	row := &l.completed
	row.Reset()
	row.Originals = append(row.Originals, after.Originals...)
	for i, c := range l.Table.columns[l.keySize:] {
		value := after.Value(i)
		switch {
		case !slices.Contains(after.Unavailable, i):
			isCurrent = isCurrent && bytes.Equal(value, present.Value(l.keySize+i))
		case c.mayBeUnlogged() && present != nil:
			value = present.Value(l.keySize + i)
			if original, exists := present.Originals.Of(l.keySize + i); exists {
				original.Column = i
				row.Originals = row.Originals.Append(original)
			}
		case c.mayBeUnlogged() && l.NullsGoneRows:
			value = c.fallback
		default:
			row.Unavailable = append(row.Unavailable, i)
		}

		row.Data = append(row.Data, value...)
		row.Ends = append(row.Ends, len(row.Data))
	}
	return row, isCurrent
}
