package shapes

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Projection turns the changes of a definition into those of an older shape, whose table can't be altered to fit them.
//
// Each field of the shape gets the value of the field that it has become, under its own name. It gets null if there is none, as
// for a column that was dropped or excluded. A column whose new values do not fit is left as it is. Within an embedded row, which is
// written whole, such a field gets null.
type Projection struct {
	Shape *Shape // like the older one, but all fields outside the key are optional

	from, to *tablestream.Definition
	columns  []fieldSource // for each column of to
	unfit    []int         // the columns of to that are left as they are
}

// fieldSource says where a field of the older shape gets its value.
type fieldSource struct {
	index  int // among the fields of the newer row, or -1
	schema *connectapi.Schema
	fields []fieldSource // of the rows that it embeds
}

// field is a column, or a field of an embedded row.
type field struct {
	name, id string
	schema   *connectapi.Schema
	embedded []field
}

var errOtherKey = errors.New("the table has another key")

// HasRowsOf reports whether a definition has the shape's values in the same encoding. It may have other names and settings.
func (s *Shape) HasRowsOf(d *tablestream.Definition) bool {
	isSame := func(c Column, of tablestream.Column) bool {
		return c.SourceID == of.ID && encodeAlike(c.Schema.Schema, of.Schema.Schema)
	}
	return s.Epoch == d.Epoch && slices.Equal(s.SourceKey, d.Key) && slices.EqualFunc(s.SourceColumns(), d.Columns, isSame)
}

// HasFieldsOf reports whether another shape, which may be nil, has the same values under the same names.
func (s *Shape) HasFieldsOf(other *Shape) bool {
	isSame := func(a, b Column) bool { return a.Name == b.Name && encodeAlike(a.Schema.Schema, b.Schema.Schema) }
	return other != nil && s.Epoch == other.Epoch && slices.EqualFunc(s.Columns, other.Columns, isSame)
}

// encodeAlike reports whether each encoded value means the same in two schemas.
func encodeAlike(a, b *connectapi.Schema) bool {
	if a == nil || b == nil {
		return a == b
	}

	x, y := table.TypeOf(a), table.TypeOf(b)
	isSameType := a.Type() == b.Type() && a.Name() == b.Name() && x.Kind == y.Kind && x.Scale == y.Scale && x.IsUnsigned == y.IsUnsigned
	isSameField := func(f, g connectapi.Field) bool { return f.Name == g.Name && encodeAlike(f.Schema, g.Schema) }
	return isSameType && a.Optional() == b.Optional() && slices.EqualFunc(a.Fields(), b.Fields(), isSameField) &&
		encodeAlike(a.Keys(), b.Keys()) && encodeAlike(a.Elem(), b.Elem())
}

// NewProjection returns the projection onto a shape, or an error if the keys do not match. The two texts are the
// [streamformat.Header.FieldIDs] of the shape and of the definition.
func NewProjection(old *Shape, oldIDs string, d *tablestream.Definition, ids string) (*Projection, error) {
	relaxed := *old
	relaxed.Columns = slices.Clone(old.Columns)
	for i, c := range old.SourceColumns() {
		if !c.IsKey {
			relaxed.Columns[i].Schema.Schema = withOptionalFields(c.Schema.Schema).AsOptional()
		}
	}

	p := &Projection{Shape: &relaxed, from: d, to: relaxed.Definition()}
	p.to.Name = d.Name
	if err := p.to.Seal(); err != nil {
		return nil, err
	}

	olderFields, newerFields := fieldsOf(p.to, oldIDs), fieldsOf(d, ids)
	sources := matchFields(olderFields, newerFields)
	if oldIDs == "" || ids == "" {
		sources = old.successorsIn(d)
	}
	for i, at := range sources {
		source, fits := sourceOf(olderFields[i], newerFields, at)

		// In another epoch, the vectors may come from another model. They are left out, since a search must not mix two kinds
		// of vectors.
		mayBeOfOtherModel := at >= d.VectorColumn(0) && old.Epoch != d.Epoch
		if !fits || mayBeOfOtherModel {
			source.index, p.unfit = -1, append(p.unfit, i)
		}
		p.columns = append(p.columns, source)
	}

	keepsKey := func(own, of int) bool {
		return p.columns[own].index == of && hashOf(old.Columns[own].Schema, old.SecretID) == hashOf(d.Columns[of].Schema, d.SecretID)
	}
	if len(d.Key) == 0 || !slices.EqualFunc(old.SourceKey, d.Key, keepsKey) {
		return nil, errOtherKey
	}
	return p, nil
}

// hashOf returns the ID of a secret if a column may have hashes of it, and else "". A text of the source has parameters.
func hashOf(s tablestream.Schema, secretID string) string {
	if s.AsOptional().Equal(connectapi.OptionalStringSchema) {
		return secretID
	}
	return ""
}

// successorsIn returns for each column of the source its index in a definition, or -1.
func (s *Shape) successorsIn(d *tablestream.Definition) []int {
	indexes := slices.Repeat([]int{-1}, len(s.SourceColumns()))
	for at, of := range d.Columns {
		if i := s.predecessorOf(d, of); i >= 0 {
			indexes[i] = at
		}
	}
	return indexes
}

// embeddedIn returns the struct of the rows that a schema embeds, or nil.
func embeddedIn(s *connectapi.Schema) *connectapi.Schema {
	if row := cmp.Or(s.Elem(), s); row.Name() == tablestream.EmbeddedName {
		return row
	}
	return nil
}

// withOptionalFields returns a schema whose embedded rows have only optional fields.
func withOptionalFields(s *connectapi.Schema) *connectapi.Schema {
	if embeddedIn(s) == nil {
		return s
	}

	b := connectapi.NewStruct(s.Name())
	if s.Elem() != nil {
		b = connectapi.NewArray(withOptionalFields(s.Elem()))
	}
	for _, f := range s.Fields() {
		b.Field(f.Name, withOptionalFields(f.Schema).AsOptional())
	}
	for _, p := range s.Parameters() {
		b.Parameter(p.Key, p.Value)
	}
	return b.MustBuild() // it can't fail, since all parts come from a valid schema
}

// fieldsOf returns the columns of a definition with their IDs.
func fieldsOf(d *tablestream.Definition, ids string) []field {
	var list func(row *connectapi.Schema) []field
	list = func(row *connectapi.Schema) (fields []field) {
		for _, of := range row.Fields() {
			f := field{name: of.Name, schema: of.Schema}
			f.id, ids, _ = strings.Cut(ids, ",")
			if embedded := embeddedIn(of.Schema); embedded != nil {
				f.embedded = list(embedded)
			}
			fields = append(fields, f)
		}
		return fields
	}
	return list(d.RowSchema())
}

// matchFields returns for each older field the index of the newer one that it has become, or -1. An ID counts more than a name.
func matchFields(older, newer []field) []int {
	hasSameID := func(a, b field) bool { return a.id == b.id && a.id != "" }
	hasSameName := func(a, b field) bool { return a.name == b.name }
	hasBoth := func(a, b field) bool { return hasSameID(a, b) && hasSameName(a, b) }

	indexes := slices.Repeat([]int{-1}, len(older))
	for _, matches := range []func(a, b field) bool{hasBoth, hasSameID, hasSameName} {
		for i := range older {
			for at := range newer {
				if indexes[i] < 0 && matches(older[i], newer[at]) && !slices.Contains(indexes, at) {
					indexes[i] = at
				}
			}
		}
	}
	return indexes
}

// sourceOf returns how an older field gets the values of the newer one at an index, which may be -1. If those do not fit, it gets none.
func sourceOf(older field, newer []field, at int) (_ fieldSource, fits bool) {
	none := fieldSource{index: -1, schema: older.schema}
	if at < 0 {
		return none, true
	}

	from, source := newer[at], fieldSource{index: at, schema: older.schema}
	switch {
	case older.embedded == nil && from.embedded == nil:
		fits = encodeAlike(older.schema.AsOptional(), from.schema.AsOptional()) ||
			holdsAllOf(table.TypeOf(older.schema), table.TypeOf(from.schema)) && table.TypeOf(from.schema).Kind.IsInteger()
	case older.embedded != nil && from.embedded != nil && older.schema.Type() == from.schema.Type():
		fits = true
		for i, inner := range matchFields(older.embedded, from.embedded) {
			innerSource, _ := sourceOf(older.embedded[i], from.embedded, inner)
			source.fields = append(source.fields, innerSource)
		}
	}

	if !fits {
		return none, false
	}
	return source, true
}

// Project returns a record with the same changes in the rows of p.Shape. It leaves out the values of the hidden columns.
func (p *Projection) Project(r *streamformat.Record, hidden []int) (*streamformat.Record, error) {
	projected := &streamformat.Record{Header: r.Header, Definition: p.to}
	projected.HasOriginals, projected.Unchanged = false, nil

	var row []byte
	for c, err := range r.All() {
		if err != nil {
			return nil, err
		}

		change := streamformat.Change{Op: c.Op, Position: c.Position, Row: c.Row} // a delete has only the key, which is the same in both shapes
		if c.Op != streamformat.Delete {
			if row, err = appendFields(row[:0], p.columns, connectapi.NewValue(p.from.RowSchema(), c.Row)); err != nil {
				return nil, err
			}
			change.Row, change.Unavailable = row, p.unavailable(slices.Concat(c.Unavailable, hidden))
		}
		projected.Data = streamformat.AppendChange(projected.Data, &change)
	}
	return projected, nil
}

// unavailable returns the columns of the shape that a change leaves as they are, if it lacks some columns of the definition.
func (p *Projection) unavailable(lacking []int) (columns []int) {
	for i, source := range p.columns {
		if slices.Contains(p.unfit, i) || slices.Contains(lacking, source.index) {
			columns = append(columns, i)
		}
	}
	return columns
}

// appendFields appends the fields that some sources take from a newer row.
func appendFields(dst []byte, sources []fieldSource, row connectapi.Value) (_ []byte, err error) {
	in, values := row.Reader(), make([]connectapi.Value, len(row.Schema().Fields()))
	for i, f := range row.Schema().Fields() {
		values[i] = in.Value(f.Schema)
	}
	if err := in.Err(); err != nil {
		return dst, err
	}

	for _, source := range sources {
		switch {
		case source.index < 0 || values[source.index].IsNull():
			dst = connectapi.AppendNull(dst)
		case source.fields == nil:
			dst, err = connectapi.AppendNested(dst, connectapi.NewValue(source.schema, values[source.index].Encoded()))
		default:
			dst, err = appendEmbedded(connectapi.AppendNotNull(dst), source.fields, values[source.index])
		}
		if err != nil {
			return dst, err
		}
	}
	return dst, nil
}

// appendEmbedded appends an embedded row, or an array of them.
func appendEmbedded(dst []byte, sources []fieldSource, v connectapi.Value) (_ []byte, err error) {
	element := v.Schema().Elem()
	if element == nil {
		return appendFields(dst, sources, v)
	}

	in := v.Reader()
	for count := in.Block(v.Schema()); count > 0 && in.Err() == nil; count = in.Block(v.Schema()) {
		dst = connectapi.AppendBlock(dst, count)
		for range count {
			if dst, err = appendFields(dst, sources, in.Value(element)); err != nil {
				return dst, err
			}
		}
	}
	return connectapi.AppendEnd(dst), in.Err()
}
