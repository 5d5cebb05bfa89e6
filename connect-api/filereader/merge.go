package filereader

import (
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
)

// Merge returns a struct for the records of two files, which has the fields of both. They are optional. Where the types differ,
// it has one that holds the texts of both, so files of Avro and Parquet may not fit it. a may be nil.
func Merge(a, b *connectapi.Schema) (*connectapi.Schema, error) {
	var fields []connectapi.Field
	if a != nil {
		fields = slices.Clone(a.Fields())
	}

	for _, field := range b.Fields() {
		if !field.Schema.Optional() {
			field.Schema = field.Schema.AsOptional()
		}

		if i := slices.IndexFunc(fields, func(f connectapi.Field) bool { return f.Name == field.Name }); i >= 0 {
			fields[i].Schema = widen(fields[i].Schema, field.Schema)
		} else {
			fields = append(fields, field)
		}
	}

	merged := connectapi.NewStruct("")
	for _, field := range fields {
		merged.Field(field.Name, field.Schema)
	}
	return merged.Build()
}

// withFields returns a struct whose fields have other schemas.
func withFields(s *connectapi.Schema, schemaOf func(connectapi.Field) *connectapi.Schema) *connectapi.Schema {
	b := connectapi.NewStruct("")
	for _, field := range s.Fields() {
		b.Field(field.Name, schemaOf(field))
	}
	return b.MustBuild()
}

// widen returns a schema for the values of two.
func widen(a, b *connectapi.Schema) *connectapi.Schema {
	switch {
	case a == emptySchema:
		return b
	case b == emptySchema || a.Equal(b):
		return a
	case holds(a, b):
		return a
	case holds(b, a):
		return b
	}
	return connectapi.OptionalStringSchema
}

// holds reports whether a wide schema has the values of a narrow one.
func holds(wide, narrow *connectapi.Schema) bool {
	isInteger := func(s *connectapi.Schema) bool { return s.Name() == "" && s.Type() <= connectapi.TypeInt64 }
	isDecimal := narrow.Name() == connectapi.DecimalName

	switch {
	case isInteger(wide):
		return isInteger(narrow) && narrow.Type() <= wide.Type()
	case wide.Name() == connectapi.DecimalName && isDecimal:
		wideScale, _ := wide.Scale()
		narrowScale, _ := narrow.Scale()
		return narrowScale <= wideScale
	case wide.Name() == connectapi.DecimalName:
		return isInteger(narrow)
	case wide.Type() == connectapi.TypeFloat64:
		return isInteger(narrow) || isDecimal
	case wide.Name() == localTimestampName:
		return narrow.Name() == connectapi.DateName
	}
	return wide.Name() == jsonName && narrow.Type().Primitive()
}

// fieldOf returns the name of the field that a column belongs in.
func (f *file) fieldOf(column string) string {
	if f.Aliases == nil {
		return column
	}
	if alias, isSet := (*f.Aliases)[column]; isSet {
		return alias
	}
	return column
}

// projection is a decoder that maps the records of an Avro or Parquet file to another struct, by the names of their fields.
type projection struct {
	decoder
	target  *connectapi.Schema
	sources []int // for each field of target, that of the file, or -1
	record  Record

	inner   vectorDecoder
	vectors []*columns.Vector // for the fields of the file
}

// project returns a decoder whose records have Options.Schema, if that is set.
func (f *file) project(d decoder) (decoder, error) {
	target := f.Schema
	if target == nil || target.Equal(d.schema()) {
		return d, nil
	}

	p := &projection{decoder: d, target: target, inner: vectorDecoderOf(d)}
	p.vectors = make([]*columns.Vector, len(d.schema().Fields()))
	for _, field := range target.Fields() {
		i := slices.IndexFunc(d.schema().Fields(), func(column connectapi.Field) bool { return f.fieldOf(column.Name) == field.Name })
		if p.sources = append(p.sources, i); i < 0 && field.Schema.Optional() {
			continue
		}

		if i < 0 || !isEncodedAlike(field.Schema, d.schema().Fields()[i].Schema) {
			d.close()
			return nil, fmt.Errorf("the file lacks a column %q of type %s", field.Name, field.Schema)
		}
	}
	return p, nil
}

// isEncodedAlike reports whether a field can take the encoded values of another one, but for the marker of an optional one.
func isEncodedAlike(to, from *connectapi.Schema) bool {
	isWiderInteger := to.Name() == "" && to.Type() <= connectapi.TypeInt64 && holds(to, from)
	return (to.Optional() || !from.Optional()) && (isWiderInteger || from == emptySchema || to.AsOptional().Equal(from.AsOptional()))
}

func (p *projection) schema() *connectapi.Schema { return p.target }

func (p *projection) nextInto(vectors []*columns.Vector) (isComplete bool, err error) {
	for i, source := range p.sources {
		if source >= 0 {
			p.vectors[source] = vectors[i]
		}
	}

	isComplete, err = p.inner.nextInto(p.vectors)
	for i, source := range p.sources {
		if isComplete && source < 0 && vectors[i] != nil {
			isComplete = vectors[i].AppendNull()
		}
	}
	return isComplete, err
}

func (p *projection) next(r *Record) error   { return p.arrange(r, p.decoder.next) }
func (p *projection) encode(r *Record) error { return p.arrange(r, p.inner.encode) }

// arrange gives r the fields of the record that read makes.
func (p *projection) arrange(r *Record, read func(*Record) error) error {
	p.record.reset()
	if err := read(&p.record); err != nil {
		return err
	}

	to, from := p.target.Fields(), p.decoder.schema().Fields()
	for i, source := range p.sources {
		switch {
		case source < 0:
			r.endField(connectapi.AppendNull(r.Value))
		case to[i].Schema.Optional() && !from[source].Schema.Optional():
			r.endField(append(connectapi.AppendNotNull(r.Value), p.record.Field(source)...))
		default:
			r.endField(append(r.Value, p.record.Field(source)...))
		}
	}
	return nil
}
