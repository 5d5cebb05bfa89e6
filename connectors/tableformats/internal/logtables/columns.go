package logtables

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// Columns have Iceberg's types, since package rows works with those. The ids of their fields mean nothing.
type Columns []iceberg.NestedField

// Number returns a copy of columns in which no two fields have the same id.
func Number(columns []iceberg.NestedField) Columns { return Columns(columns).WithTypes(nil) }

// WithTypes is like [Number], and also replaces some primitive types by others.
func (c Columns) WithTypes(replacements map[iceberg.Type]iceberg.Type) Columns {
	lastID := 0
	nextID := func() int { lastID++; return lastID }

	var number func(iceberg.Type) iceberg.Type
	number = func(t iceberg.Type) iceberg.Type {
		switch t := t.(type) {
		case *iceberg.StructType:
			fields := slices.Clone(t.FieldList)
			for i := range fields {
				fields[i].ID, fields[i].Type = nextID(), number(fields[i].Type)
			}
			return &iceberg.StructType{FieldList: fields}
		case *iceberg.ListType:
			list := *t
			list.ElementID, list.Element = nextID(), number(t.Element)
			return &list
		case *iceberg.MapType:
			m := *t
			m.KeyID, m.KeyType, m.ValueID, m.ValueType = nextID(), number(t.KeyType), nextID(), number(t.ValueType)
			return &m
		}
		return cmp.Or(replacements[t], t)
	}
	return number(&iceberg.StructType{FieldList: c}).(*iceberg.StructType).FieldList
}

// Layout returns the layout of rows with the columns.
func (c Columns) Layout() *rows.Layout { return rows.NewLayout(iceberg.NewSchema(0, Number(c)...)) }

// Index returns the index of the column with a name, or -1.
func (c Columns) Index(name string) int {
	return slices.IndexFunc(c, func(column iceberg.NestedField) bool { return column.Name == name })
}

// Equal reports whether two tables have the same columns in the same order.
func (c Columns) Equal(other Columns) bool {
	return rows.HasSameForm(&iceberg.StructType{FieldList: c}, &iceberg.StructType{FieldList: other})
}

// EqualInAnyOrder reports whether two tables have the same columns.
func (c Columns) EqualInAnyOrder(other Columns) bool {
	byName := func(columns Columns) Columns {
		return slices.SortedFunc(slices.Values(columns), func(a, b iceberg.NestedField) int {
			return strings.Compare(a.Name, b.Name)
		})
	}
	return c.Equal(other) || byName(c).Equal(byName(other))
}

// Contains reports whether match is true for a column, or for a field within one.
func (c Columns) Contains(match func(iceberg.NestedField) bool) bool {
	return slices.ContainsFunc(c, func(f iceberg.NestedField) bool {
		nested, isNested := f.Type.(iceberg.NestedType)
		return match(f) || isNested && Columns(nested.Fields()).Contains(match)
	})
}

// TypeOf returns the type of a column for some values. native is the [TypeName] of the column if it exists, and otherwise "".
// A column that exists keeps the choice of [Format.ZonesTimestamps] with which it was created.
func (f Format) TypeOf(t *table.Type, native string) iceberg.Type {
	usual := rows.ExactType(t, func() int { return 0 })
	if native == TypeName(usual) {
		return usual
	}

	zoned := Columns{{Type: usual}}.WithTypes(zonedTypes)[0].Type
	if f.ZonesTimestamps || native == TypeName(zoned) {
		return zoned
	}
	return usual
}

var zonedTypes = map[iceberg.Type]iceberg.Type{iceberg.PrimitiveTypes.Timestamp: iceberg.PrimitiveTypes.TimestampTz}

// TypeName returns a type for users. Types with the same form have the same name.
func TypeName(t iceberg.Type) string {
	nested, isNested := t.(iceberg.NestedType)
	if !isNested {
		return t.String()
	}

	var parts []string
	for _, f := range nested.Fields() {
		part := f.Name + ": " + TypeName(f.Type)
		if f.Required {
			part += " not null"
		}
		parts = append(parts, part)
	}
	return fmt.Sprintf("%s<%s>", t.Type(), strings.Join(parts, ", "))
}

// KeyIndexes returns the indexes of the key's columns.
func (c *Contents) KeyIndexes() (indexes []int) {
	for _, name := range c.Key {
		indexes = append(indexes, c.Columns.Index(name))
	}
	return indexes
}
