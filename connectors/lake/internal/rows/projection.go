package rows

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// projection reads an encoded value of one schema, and appends it as a value of another schema. It does not check the
// reader's error. It is not safe for concurrent use.
type projection func(dst []byte, in *connectapi.Reader) []byte

// numberTypes are ordered so that each can be promoted to the later ones, as in Kafka Connect's SchemaProjector.
var numberTypes = []connectapi.Type{
	connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64,
	connectapi.TypeFloat32, connectapi.TypeFloat64,
}

// projector makes projections. Its methods return nil if a projection is not possible.
type projector struct {
	// isOrderKnown is set if version numbers say which schema is the newer one. Only then may fields be left out or get
	// their default: a field that is missing may as well have been dropped, and its default would be an invented value.
	isOrderKnown bool

	// isAltered is set by a projection that has rounded an integer, or met a null for a required field. Its result must not
	// be used then.
	isAltered *bool
}

// nested returns the projection for a value that is part of another one, and so may be null.
func (p projector) nested(from, to *connectapi.Schema) projection {
	project := p.present(from, to)
	if project == nil {
		return nil
	}

	if _, hasDefault := encodedDefault(to); from.Optional() && !to.Optional() && !hasDefault {
		return nil
	}

	return func(dst []byte, in *connectapi.Reader) []byte {
		if from.Optional() && !in.Union() {
			*p.isAltered = *p.isAltered || !to.Optional()
			return connectapi.AppendNull(dst)
		}
		if to.Optional() {
			dst = connectapi.AppendNotNull(dst)
		}
		return project(dst, in)
	}
}

// present returns the projection for a value that is not null.
func (p projector) present(from, to *connectapi.Schema) projection {
	isOtherDecimal := from.Name() == connectapi.DecimalName && !from.HasSameParameters(to)
	if from.Name() != to.Name() || isOtherDecimal {
		return nil
	}

	switch {
	case from.Type() != to.Type():
		return p.promotion(from.Type(), to.Type())
	case from.Type() == connectapi.TypeStruct:
		return p.fields(from, to)
	case from.Type() == connectapi.TypeArray:
		return projectBlocks(from, p.nested(from.Elem(), to.Elem()))
	case from.Type() == connectapi.TypeMap:
		return projectBlocks(from, p.nested(from.Keys(), to.Keys()), p.nested(from.Elem(), to.Elem()))
	}

	return func(dst []byte, in *connectapi.Reader) []byte {
		rest := in.Rest()
		in.SkipPresent(from)
		return append(dst, rest[:len(rest)-in.Len()]...)
	}
}

func (p projector) promotion(from, to connectapi.Type) projection {
	fromIndex, toIndex := slices.Index(numberTypes, from), slices.Index(numberTypes, to)
	if fromIndex < 0 || toIndex < fromIndex {
		return nil
	}

	return func(dst []byte, in *connectapi.Reader) []byte {
		if from == connectapi.TypeFloat32 {
			return connectapi.AppendFloat64(dst, float64(in.Float32()))
		}

		n := in.Int()
		switch to {
		case connectapi.TypeFloat32:
			p.checkExact(n, float64(float32(n)))
			return connectapi.AppendFloat32(dst, float32(n))
		case connectapi.TypeFloat64:
			p.checkExact(n, float64(n))
			return connectapi.AppendFloat64(dst, float64(n))
		}
		return connectapi.AppendInt(dst, n)
	}
}

func (p projector) checkExact(n int64, converted float64) {
	if converted >= 1<<63 || int64(converted) != n {
		*p.isAltered = true
	}
}

// projectBlocks returns the projection for an array, whose elements have one part, or for a map, whose entries have two.
func projectBlocks(from *connectapi.Schema, parts ...projection) projection {
	if slices.ContainsFunc(parts, func(part projection) bool { return part == nil }) {
		return nil
	}

	return func(dst []byte, in *connectapi.Reader) []byte {
		for count := in.Block(from); count > 0; count = in.Block(from) {
			dst = connectapi.AppendBlock(dst, count)
			for range count {
				for _, project := range parts {
					dst = project(dst, in)
				}
			}
		}
		return connectapi.AppendEnd(dst)
	}
}

// fields returns the projection for a struct. Fields are matched by name.
func (p projector) fields(from, to *connectapi.Schema) projection {
	isDropped := func(f connectapi.Field) bool { return to.FieldIndex(f.Name) < 0 }
	if !p.isOrderKnown && slices.ContainsFunc(from.Fields(), isDropped) {
		return nil
	}

	s := &structProjection{from: from, starts: make([][]byte, len(from.Fields()))}
	for _, f := range to.Fields() {
		field := fieldProjection{fromIndex: from.FieldIndex(f.Name)}

		var isPossible bool
		if field.fromIndex < 0 {
			field.missing, isPossible = p.missingField(f.Schema)
		} else {
			field.project = p.nested(from.Fields()[field.fromIndex].Schema, f.Schema)
			isPossible = field.project != nil
		}
		if !isPossible {
			return nil
		}
		s.fields = append(s.fields, field)
	}
	return s.project
}

// missingField returns the encoded value for a field that a record does not have.
func (p projector) missingField(s *connectapi.Schema) (encoded []byte, isPossible bool) {
	if p.isOrderKnown {
		return encodedDefault(s)
	}
	return connectapi.AppendNull(nil), s.Optional()
}

type structProjection struct {
	from   *connectapi.Schema
	fields []fieldProjection // of the new struct

	starts      [][]byte // the present value from each of its fields on
	fieldReader connectapi.Reader
}

type fieldProjection struct {
	fromIndex int        // -1 if the old struct does not have the field
	project   projection // if it has
	missing   []byte     // the encoded field if it has not
}

func (s *structProjection) project(dst []byte, in *connectapi.Reader) []byte {
	for i, f := range s.from.Fields() {
		s.starts[i] = in.Rest()
		in.Skip(f.Schema)
	}
	if in.Err() != nil {
		return dst
	}

	for _, field := range s.fields {
		if field.fromIndex < 0 {
			dst = append(dst, field.missing...)
			continue
		}
		s.fieldReader.Reset(s.starts[field.fromIndex])
		dst = field.project(dst, &s.fieldReader)
	}

	clear(s.starts) // the batch must not be kept
	s.fieldReader.Reset(nil)
	return dst
}

// encodedDefault returns a field that has the default of its schema, or else null if the schema is optional.
func encodedDefault(s *connectapi.Schema) (encoded []byte, ok bool) {
	encoded, err := connectapi.AppendNested(nil, connectapi.NewValue(s, s.EncodedDefault()))
	return encoded, err == nil
}
