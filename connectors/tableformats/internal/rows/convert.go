package rows

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/infer"
)

// Converter makes rows from the structs of one schema. It is not safe for concurrent use.
type Converter struct {
	convert convertFunc

	// LeftOut has the paths of the empty JSON values that are not in the rows, since they have no column yet.
	LeftOut []string

	// ParsesKey is set if the rows are keys for which strings are parsed. It refuses strings that a converter for whole
	// rows takes.
	ParsesKey bool
}

// convertFunc appends a value that is not null, without its length.
type convertFunc func(dst []byte, v connectapi.Value) ([]byte, error)

// NewConverter returns a converter for structs of a schema. fields are those of its fields that go into the row, with the
// names of their columns. It returns an error if no such struct can fit into the layout.
func NewConverter(l *Layout, schema *connectapi.Schema, fields []connectapi.Field, ignoreCase bool) (*Converter, error) {
	c := &Converter{}
	convert, err := planner{ignoreCase: ignoreCase, isKey: l.isKey, result: c}.planStruct(l.columns, schema, fields)
	if err != nil {
		return nil, err
	}
	c.convert = convert
	return c, nil
}

// NewValueConverter returns a converter for values that are no structs. The layout must have a single column.
func NewValueConverter(l *Layout, schema *connectapi.Schema) (*Converter, error) {
	if len(l.columns) != 1 {
		return nil, fmt.Errorf("a value of the type %s can't fill the columns %s", schema.Type(), strings.Join(l.Names(), ", "))
	}

	c := &Converter{}
	f, err := planner{isKey: l.isKey, result: c}.planField(l.columns[0], schema)
	if err != nil {
		return nil, err
	}
	c.convert = f.append
	return c, nil
}

// Convert appends the row for a value that is not null.
func (c *Converter) Convert(dst Row, v connectapi.Value) (Row, error) {
	return c.convert(dst, v)
}

// planner chooses the conversions for a schema.
type planner struct {
	ignoreCase bool
	isKey      bool
	path       string     // of the column that is planned, with a dot at its end
	result     *Converter // gets what the planner finds out
}

// field converts the values of one column, which may be null.
type field struct {
	name       string
	isRequired bool
	convert    convertFunc
}

func (p planner) planField(column iceberg.NestedField, s *connectapi.Schema) (field, error) {
	if infer.IsUntyped(s) && s.Type().Primitive() {
		return field{name: column.Name, isRequired: column.Required}, nil // all values are null
	}

	p.path += column.Name + "."
	convert, err := p.plan(column.Type, s)
	return field{column.Name, column.Required, convert}, inColumn(column.Name, err)
}

func (f *field) append(dst []byte, v connectapi.Value) ([]byte, error) {
	if v.IsNull() {
		if f.isRequired {
			return nil, inColumn(f.name, errors.New("the value is null, but the column is required"))
		}
		return Row(dst).Append(nil), nil
	}

	dst, start := beginField(dst)
	dst, err := f.convert(dst, v)
	if err != nil {
		return nil, inColumn(f.name, err)
	}
	return endField(dst, start), nil
}

func (p planner) plan(t iceberg.Type, s *connectapi.Schema) (convertFunc, error) {
	switch t.(type) {
	case *iceberg.StructType:
		if s.Type() == connectapi.TypeStruct {
			return p.planStruct(childrenOf(t), s, s.Fields())
		}
	case *iceberg.ListType:
		if s.Type() == connectapi.TypeArray {
			return p.planRepeated(childrenOf(t), s, s.Elem())
		}
	case *iceberg.MapType:
		if s.Type() == connectapi.TypeMap {
			return p.planRepeated(childrenOf(t), s, s.Keys(), s.Elem())
		}
	default:
		if convert := planPrimitive(t, s); convert != nil && !infer.IsUntyped(s) {
			if p.isKey && isParsed(t) && isText(t, s) {
				convert, p.result.ParsesKey = onlyUsualForm(t, convert), true
			}
			return convert, nil
		}
	}
	return nil, &ClashError{Column: t, Field: describe(s)}
}

func (p planner) planStruct(
	columns []iceberg.NestedField, s *connectapi.Schema, fields []connectapi.Field,
) (convertFunc, error) {
	const absent = -1
	sources := slices.Repeat([]int{absent}, len(columns)) // for each column, the index of its field
	plans := make([]field, len(columns))

	for _, f := range fields {
		i := indexOfName(columns, f.Name, p.ignoreCase)
		if i < 0 && infer.IsUntyped(f.Schema) {
			p.result.LeftOut = append(p.result.LeftOut, p.path+f.Name)
			continue
		}
		if i < 0 {
			return nil, inColumn(f.Name, errors.New("the table has no such column. "+
				"Add it, set iceberg.tables.evolve-schema-enabled=true, or remove the field with a transform"))
		}
		if sources[i] != absent {
			return nil, inColumn(f.Name, errors.New("two fields differ only in their case. Rename one with a transform"))
		}

		var err error
		if plans[i], err = p.planField(columns[i], f.Schema); err != nil {
			return nil, err
		}
		sources[i] = f.Index
	}

	for i, column := range columns {
		if sources[i] == absent && column.Required {
			return nil, inColumn(column.Name, errors.New("it is required, but the record has no such field"))
		}
	}

	values := make([]connectapi.Value, len(s.Fields()))
	return func(dst []byte, v connectapi.Value) (_ []byte, err error) {
		defer clear(values) // they refer to the memory of the batch

		in := v.Reader()
		for i, f := range s.Fields() {
			values[i] = in.Value(f.Schema)
		}
		if in.Err() != nil {
			return nil, in.Err()
		}

		for i, source := range sources {
			if source == absent {
				dst = Row(dst).Append(nil)
			} else if dst, err = plans[i].append(dst, values[source]); err != nil {
				return nil, err
			}
		}
		return dst, nil
	}, nil
}

// planRepeated plans an array or a map. Each of its elements has these parts.
func (p planner) planRepeated(
	columns []iceberg.NestedField, s *connectapi.Schema, parts ...*connectapi.Schema,
) (_ convertFunc, err error) {
	plans := make([]field, len(parts))
	for i, part := range parts {
		if plans[i], err = p.planField(columns[i], part); err != nil {
			return nil, err
		}
	}

	return repeat(s, plans, parts...), nil
}

// repeat converts an array or a map, with a plan for each part of its elements.
func repeat(s *connectapi.Schema, plans []field, parts ...*connectapi.Schema) convertFunc {
	return func(dst []byte, v connectapi.Value) (_ []byte, err error) {
		in := v.Reader()
		for count := in.Block(s); count > 0; count = in.Block(s) {
			for n := range count * len(parts) {
				i := n % len(parts)
				value := in.Value(parts[i])
				if in.Err() != nil {
					return nil, in.Err()
				}
				if dst, err = plans[i].append(dst, value); err != nil {
					return nil, err
				}
			}
		}
		return dst, in.Err()
	}
}

func indexOfName(columns []iceberg.NestedField, name string, ignoreCase bool) int {
	i := slices.IndexFunc(columns, func(c iceberg.NestedField) bool { return c.Name == name })
	if i < 0 && ignoreCase {
		return slices.IndexFunc(columns, func(c iceberg.NestedField) bool { return strings.EqualFold(c.Name, name) })
	}
	return i
}

// ClashError means that a column can't hold any value of a field, and can't be widened to do so.
type ClashError struct {
	Column iceberg.Type
	Field  string // the type of the field
}

func (e *ClashError) Error() string {
	return fmt.Sprintf("it has the type %s, but the record's field has the type %s", e.Column, e.Field)
}

// describe returns the name of a schema's type as Iceberg has it.
func describe(s *connectapi.Schema) string {
	if isPrimitive(s) {
		if t, err := primitiveTypeOf(s, false); err == nil {
			return t.String()
		}
	}
	return s.Type().String()
}

// columnError is an error in one column.
type columnError struct {
	path string
	err  error
}

func (e *columnError) Error() string { return "column " + e.path + ": " + e.err.Error() }
func (e *columnError) Unwrap() error { return e.err }

// ColumnOf returns the path of the column that an error is about, or "".
func ColumnOf(err error) string {
	if inner, ok := errors.AsType[*columnError](err); ok {
		return inner.path
	}
	return ""
}

// inColumn adds the name of a column to an error, which may be that of a column within it. It returns nil for nil.
func inColumn(name string, err error) error {
	if err == nil {
		return nil
	}
	if inner, ok := err.(*columnError); ok {
		return &columnError{name + "." + inner.path, inner.err}
	}
	return &columnError{name, err}
}
