package rows

import (
	"fmt"
	"slices"
	"sync"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/internal/parquetwrite"
)

// Layout is a schema of a table, prepared for its rows. It never changes.
type Layout struct {
	Schema  *iceberg.Schema
	columns []iceberg.NestedField
	isKey   bool

	parquetSchema func() (*parquetwrite.Schema, error)
}

// NewLayout returns the layout of a schema.
func NewLayout(schema *iceberg.Schema) *Layout {
	parquetSchema := sync.OnceValues(func() (*parquetwrite.Schema, error) { return parquetSchemaOf(schema) })
	return &Layout{Schema: schema, columns: schema.Fields(), parquetSchema: parquetSchema}
}

// Projection is the columns of a layout that make up a key.
type Projection struct {
	*Layout
	indexes []int // of the chosen columns in the whole layout
}

// Project chooses the columns with the ids. They can't be fields of a struct.
func (l *Layout) Project(ids []int) (*Projection, error) {
	p := &Projection{}
	var columns []iceberg.NestedField
	for _, id := range ids {
		i := indexOfID(l.columns, id)
		if i < 0 {
			return nil, fmt.Errorf("the field with the id %d is not a column at the top level of the table", id)
		}
		p.indexes, columns = append(p.indexes, i), append(columns, l.columns[i])
	}

	p.Layout = NewLayout(iceberg.NewSchema(0, columns...))
	p.isKey = true
	return p, nil
}

// Apply appends the chosen fields of a row of the whole layout.
func (p *Projection) Apply(dst, whole Row) Row {
	for _, i := range p.indexes {
		dst = dst.Append(whole.Field(i))
	}
	return dst
}

// IDs returns the ids of the columns, in their order.
func (l *Layout) IDs() []int {
	ids := make([]int, len(l.columns))
	for i, c := range l.columns {
		ids[i] = c.ID
	}
	return ids
}

// Names returns the names of the columns, in their order.
func (l *Layout) Names() []string {
	names := make([]string, len(l.columns))
	for i, c := range l.columns {
		names[i] = c.Name
	}
	return names
}

func indexOfID(columns []iceberg.NestedField, id int) int {
	return slices.IndexFunc(columns, func(c iceberg.NestedField) bool { return c.ID == id })
}

// childrenOf returns the fields of a struct, the element of a list, or the key and the value of a map.
func childrenOf(t iceberg.Type) []iceberg.NestedField {
	if nested, ok := t.(iceberg.NestedType); ok {
		return nested.Fields()
	}
	return nil
}
