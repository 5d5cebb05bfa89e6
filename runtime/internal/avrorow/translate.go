package avrorow

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/avro"
	"github.com/penstockio/penstock/runtime/internal/fit"
	"github.com/penstockio/penstock/runtime/internal/schemasize"
)

var errTooLong = fmt.Errorf("the value is longer than %d MiB", maxSize>>20)

// translation reads a value of one Avro schema and appends it as a value of another.
type translation func(dst []byte, r *connectapi.Reader) ([]byte, error)

// NewTranslator returns a function that appends the data of an [Encoder], whose schema is from, as data of another
// schema. Fields are found by their names and aliases. A value that the other schema can't hold is an error.
func NewTranslator(from, to *avro.Schema) (func(dst, data []byte) ([]byte, error), error) {
	timer := schemasize.StartTimer()
	defer timer.Stop()

	t := translationBuilder{built: map[[2]*avro.Schema]builtTranslation{}, timer: timer}
	translate, err := t.value(from, to, "")
	if err != nil {
		return nil, err
	}

	return func(dst, data []byte) ([]byte, error) {
		if from.Kind == avro.Bytes { // whole bytes have no length
			data = connectapi.AppendBytes(nil, data)
		}
		start, r := len(dst), connectapi.NewReader(data)
		dst, err := translate(dst, &r)
		if err == nil && to.Kind == avro.Bytes {
			dst = append(dst[:start], whole(connectapi.BytesSchema, dst[start:])...)
		}
		return dst, cmp.Or(r.Err(), err)
	}, nil
}

// translationBuilder builds the translation for each pair of schemas once.
type translationBuilder struct {
	built    map[[2]*avro.Schema]builtTranslation
	defaults defaultWriter
	timer    *schemasize.Timer
}

type builtTranslation struct {
	translate translation
	err       error
}

func (t *translationBuilder) value(from, to *avro.Schema, path string) (translation, error) {
	pair := [2]*avro.Schema{from, to}
	b, ok := t.built[pair]
	if ok {
		return b.translate, b.err
	}
	if err := t.timer.Check(); err != nil {
		return nil, err
	}

	switch {
	case from.Kind == avro.Union:
		b.translate, b.err = t.fromUnion(from, to, path)
	case from.Kind == avro.Null:
		b.translate = nullTranslation(to)
	case to.Kind == avro.Union:
		b.translate, b.err = t.toUnion(from, to, path)
	case from.Kind == to.Kind && from.Kind == avro.Record:
		b.translate, b.err = t.record(from, to, path)
	case from.Kind == to.Kind && from.Elem != nil:
		b.translate, b.err = t.list(from, to, path)
	default:
		b.translate, b.err = scalarTranslation(from, to, path)
	}
	t.built[pair] = b
	return b.translate, b.err
}

// nullTranslation fails only when it meets a null, so that an optional column can fill a field that is required.
func nullTranslation(to *avro.Schema) translation {
	branch := slices.IndexFunc(to.Branches, func(b *avro.Schema) bool { return b.Kind == avro.Null })
	return func(dst []byte, _ *connectapi.Reader) ([]byte, error) {
		if branch < 0 {
			return dst, errors.New("the value is null: register a schema that allows null")
		}
		return connectapi.AppendInt(dst, int64(branch)), nil
	}
}

func (t *translationBuilder) fromUnion(from, to *avro.Schema, path string) (translation, error) {
	branches := make([]translation, len(from.Branches))
	for i, branch := range from.Branches {
		var err error
		if branches[i], err = t.value(branch, to, path); err != nil {
			return nil, err
		}
	}

	return func(dst []byte, r *connectapi.Reader) ([]byte, error) {
		i := r.Int()
		if i < 0 || i >= int64(len(branches)) {
			return dst, fmt.Errorf("a union has no branch %d", i)
		}
		return branches[i](dst, r)
	}, nil
}

func (t *translationBuilder) toUnion(from, to *avro.Schema, path string) (translation, error) {
	var firstErr error
	for _, branch := range candidateBranches(from, to) {
		translate, err := t.value(from, branch, path)
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			continue
		}

		number := int64(slices.Index(to.Branches, branch))
		return func(dst []byte, r *connectapi.Reader) ([]byte, error) {
			return translate(connectapi.AppendInt(dst, number), r)
		}, nil
	}
	return nil, cmp.Or(firstErr, fit.Mismatch(path, cmp.Or(from.Name, string(from.Kind)), "a union without that type"))
}

// candidateBranches returns the branches of a union that may take the values of a schema. Among several records,
// the name decides.
func candidateBranches(from, union *avro.Schema) []*avro.Schema {
	var sameName, sameKind, others []*avro.Schema
	for _, branch := range union.Branches {
		switch {
		case branch.Kind == avro.Null:
		case branch.Kind != from.Kind:
			others = append(others, branch)
		case branch.Name == from.Name:
			return []*avro.Schema{branch}
		case simpleName(branch.Name) == simpleName(from.Name) || slices.Contains(branch.Aliases, from.Name):
			sameName = append(sameName, branch)
		default:
			sameKind = append(sameKind, branch)
		}
	}

	switch {
	case len(sameName) > 0:
		return sameName
	case len(sameKind) == 1:
		return sameKind
	}
	return others
}

// list translates an array or a map.
func (t *translationBuilder) list(from, to *avro.Schema, path string) (translation, error) {
	element, err := t.value(from.Elem, to.Elem, path+"[]")
	if err != nil {
		return nil, err
	}

	return func(dst []byte, r *connectapi.Reader) (_ []byte, err error) {
		for count := r.Int(); count != 0; count = r.Int() {
			if count < 0 { // the size of the block follows
				count = -count
				r.Int()
			}
			dst = connectapi.AppendInt(dst, count)
			for range count {
				if from.Kind == avro.Map {
					dst = connectapi.AppendBytes(dst, r.Bytes())
				}
				if dst, err = element(dst, r); err != nil || r.Err() != nil {
					return dst, err
				}
				if len(dst) > maxSize {
					return dst, errTooLong
				}
			}
		}
		return connectapi.AppendEnd(dst), nil
	}, nil
}

// translatedField holds the source of one field of the result.
type translatedField struct {
	source       int // the position of the field that is read; -1 if the default is written
	translate    translation
	defaultValue []byte
}

func (t *translationBuilder) record(from, to *avro.Schema, path string) (translation, error) {
	fields := make([]translatedField, len(to.Fields))
	for i, f := range to.Fields {
		var err error
		if fields[i], err = t.field(from, f, path+"."+f.Name); err != nil {
			return nil, err
		}
	}

	return func(dst []byte, r *connectapi.Reader) (_ []byte, err error) {
		sources := make([]connectapi.Reader, len(from.Fields))
		for i, f := range from.Fields {
			sources[i] = *r
			skipValue(r, f.Type)
		}

		var source connectapi.Reader
		for i, f := range fields {
			if len(dst) > maxSize {
				return dst, errTooLong
			}
			if f.source < 0 {
				dst = append(dst, f.defaultValue...)
				continue
			}
			source = sources[f.source]
			if dst, err = f.translate(dst, &source); err != nil {
				return dst, fmt.Errorf("field %s: %w", to.Fields[i].Name, err)
			}
		}
		return dst, nil
	}, nil
}

func (t *translationBuilder) field(from *avro.Schema, to *avro.Field, path string) (translatedField, error) {
	for _, name := range append([]string{to.Name}, to.Aliases...) {
		if i := slices.IndexFunc(from.Fields, func(f *avro.Field) bool { return f.Name == name }); i >= 0 {
			translate, err := t.value(from.Fields[i].Type, to.Type, path)
			return translatedField{source: i, translate: translate}, err
		}
	}

	if to.Default == nil {
		return translatedField{}, fmt.Errorf("the row has no field %s: give it a default in the schema", path[1:])
	}
	encoded, err := t.defaults.append(nil, to.Type, to.Default, 0)
	if err != nil {
		return translatedField{}, fmt.Errorf("the default of %s: %w", path[1:], err)
	}
	return translatedField{source: -1, defaultValue: encoded}, nil
}

// skipValue reads past a value that an Encoder has written. It has no enums and fixed, and unions have two types.
func skipValue(r *connectapi.Reader, a *avro.Schema) {
	switch a.Kind {
	case avro.Boolean:
		r.Bool()
	case avro.Int, avro.Long:
		r.Int()
	case avro.Float:
		r.Float32()
	case avro.Double:
		r.Float64()
	case avro.String, avro.Bytes:
		r.Bytes()
	case avro.Array, avro.Map:
		skipList(r, a)
	case avro.Record:
		for _, f := range a.Fields {
			skipValue(r, f.Type)
		}
	case avro.Union:
		if r.Union() {
			skipValue(r, a.Branches[1])
		} else {
			skipValue(r, a.Branches[0])
		}
	}
}

func skipList(r *connectapi.Reader, a *avro.Schema) {
	for count := r.Int(); count != 0; count = r.Int() {
		if count < 0 { // the size of the block follows
			r.Bytes()
		}
		for ; count > 0 && r.Err() == nil; count-- {
			if a.Kind == avro.Map {
				r.Bytes()
			}
			skipValue(r, a.Elem)
		}
	}
}
