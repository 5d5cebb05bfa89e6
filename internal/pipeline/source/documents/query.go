package documents

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Reader reads the tables of a source as they are now.
type Reader interface {
	// Read calls each with the rows of a query. It may pass other rows too.
	Read(ctx context.Context, q Query, each func(*sourcedb.Row) error) error

	// NextBound returns the key that is so many rows after q.After, or nil if there are fewer, or if the table has no key.
	NextBound(ctx context.Context, q Query, rows int) ([]string, error)

	// Count returns the number of rows after q.After, but at most limit. It returns 0 if the source can't count.
	Count(ctx context.Context, q Query, limit int) (int, error)
}

// Query selects the rows that have one of some tuples in some columns.
type Query struct {
	Columns
	Values []tablescan.Tuple

	After, Last []string // limit the key; nil is no bound
}

// Definition returns a table whose key is the columns, and that has no others.
func (c Columns) Definition() *tablestream.Definition {
	d := &tablestream.Definition{Name: c.Table.Name}
	for i, column := range c.Indexes {
		d.Columns, d.Key = append(d.Columns, c.Table.Columns[column].Column), append(d.Key, i)
	}
	return d
}

// newQuery leaves out the values that the columns can't have, such as a number that is too large.
func newQuery(c Columns, values []tablescan.Tuple) Query {
	q, d := Query{Columns: c, Values: make([]tablescan.Tuple, 0, len(values))}, c.Definition()
	for _, value := range values {
		if _, isValid := tablescan.EncodeKey(d, value); isValid {
			q.Values = append(q.Values, value)
		}
	}
	return q
}

// texts makes the canonical texts of values, in memory that it reuses.
type texts struct {
	text, tuple []byte
}

// of returns the text of a column, or nil for null. It is valid until the next call.
func (t *texts) of(n *node, column int, source *sourcedb.Row) []byte {
	in := connectapi.NewReader(source.Value(column))
	v := in.Value(n.types[column].Schema)
	if v.IsNull() {
		return nil
	}
	if t.text == nil {
		t.text = []byte{}
	}
	t.text = tablescan.AppendValue(t.text[:0], n.types[column], v)
	return t.text
}

// tupleOf returns the values of some columns, or "" if one is null.
func (t *texts) tupleOf(n *node, columns []int, source *sourcedb.Row) tablescan.Tuple {
	t.tuple = t.tuple[:0]
	for _, column := range columns {
		text := t.of(n, column, source)
		if text == nil {
			return ""
		}
		t.tuple = connectapi.AppendBlob(t.tuple, text)
	}
	return tablescan.Tuple(t.tuple)
}
