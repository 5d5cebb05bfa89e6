package encoding

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// ValueColumn is the name of the only column of a value that is not a struct.
const ValueColumn = "value"

// maxCachedSchemas bounds what is remembered about schemas. A source may make a new one for every record.
const maxCachedSchemas = 1 << 12

// Layout says how the values of one schema become columns.
type Layout struct {
	schema      *connectapi.Schema
	columns     []*column // one for each field of a struct
	isOneColumn bool      // the whole value is the only column
	leaves      int       // columns at any depth that have no children

	avro *avroSchema // only in the layouts of AvroFormat
}

// newLayout returns the layout of a schema. If timesAreIntegers is set, times of day are microseconds (time.type).
func newLayout(s *connectapi.Schema, timesAreIntegers bool) (*Layout, error) {
	return (&columnBuilder{timesAreIntegers: timesAreIntegers}).layout(s)
}

func (b *columnBuilder) layout(s *connectapi.Schema) (*Layout, error) {
	t := table.TypeOf(s)
	if s.Type() != connectapi.TypeStruct || len(s.Fields()) == 0 || t.Kind == table.Decimal {
		c, err := b.required(ValueColumn, t)
		return &Layout{schema: s, columns: []*column{c}, isOneColumn: true, leaves: b.leaves}, err
	}

	l := &Layout{schema: s}
	for _, field := range t.Fields {
		c, err := b.field(field.Name, field.Type)
		if err != nil {
			return nil, err
		}
		l.columns = append(l.columns, c)
	}
	l.leaves = b.leaves
	return l, nil
}

// Equals reports whether two layouts of a format are the same. Both are nil if it has no columns.
func (l *Layout) Equals(other *Layout) bool {
	return l == other || l.schema.Equal(other.schema)
}

// Layouts remembers the layouts of one format, and why a schema has none. The zero value is for CSV.
type Layouts struct {
	timesAreIntegers bool

	// complete adds to a new layout what the format needs, or says why the format can't write it. It may be nil.
	complete func(l *Layout) error

	bySchema map[*connectapi.Schema]layoutOrError
}

type layoutOrError struct {
	layout *Layout
	err    error
}

// Of returns the layout of a schema.
func (ls *Layouts) Of(s *connectapi.Schema) (*Layout, error) {
	if known, isKnown := ls.bySchema[s]; isKnown {
		return known.layout, known.err
	}

	l, err := newLayout(s, ls.timesAreIntegers)
	if err == nil && ls.complete != nil {
		err = ls.complete(l)
	}

	if ls.bySchema == nil || len(ls.bySchema) >= maxCachedSchemas {
		ls.bySchema = map[*connectapi.Schema]layoutOrError{}
	}
	ls.bySchema[s] = layoutOrError{l, err}
	return l, err
}
