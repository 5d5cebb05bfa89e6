package apache

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// maxFlatNames limits the bytes of all names and defaults in a flattened value. A long name is repeated for each field
// below it.
const maxFlatNames = 16 << 20

var errTooLargeToFlatten = fmt.Errorf("the value is nested deeper than %d, or its names and defaults would take more than %d MiB",
	connectapi.MaxSchemaDepth, maxFlatNames>>20)

type flattenConfig struct {
	Delimiter string `connect:"delimiter,default=." doc:"What stands between the joined names."`
	smt.NullConfig
	smt.Charged
}

type flatten struct {
	part      smt.Part
	delimiter string
	nulls     smt.NullConfig
	schemas   *smt.Cache[*connectapi.Schema, *connectapi.Schema]
	buffer    smt.Buffer
}

func newFlatten(part smt.Part, cfg flattenConfig) (smt.Transform, error) {
	t := &flatten{part: part, delimiter: cfg.Delimiter, nulls: cfg.NullConfig}
	t.schemas = smt.NewCache(cfg.Account, t.flatSchema)
	return t, nil
}

func (t *flatten) Apply(r *smt.Record) (bool, error) {
	v := t.part.Of(r)
	if v.IsNull() {
		return true, nil
	}
	if v.Schema() == nil {
		f := flattener{delimiter: t.delimiter}
		err := f.addMembers("", *v, 0)
		if err == nil {
			*v, err = f.object.Unique().Value(*v)
		}
		return true, err
	}

	s, err := t.schemas.Get(v.Schema())
	if err != nil {
		return false, err
	}
	reader := v.Reader()
	data := t.appendFlat(t.buffer.Take(), &reader, v.Schema(), v.Schema().Optional())
	*v = connectapi.NewValue(s, t.buffer.Keep(data))
	return true, reader.Err()
}

func (t *flatten) flatSchema(s *connectapi.Schema) (*connectapi.Schema, error) {
	if err := smt.RequireStruct(s); err != nil {
		return nil, err
	}

	f := flattener{delimiter: t.delimiter, schema: smt.Basics(s, connectapi.NewStruct(""))}
	if err := f.addFields("", connectapi.NewValue(s, s.EncodedDefault()), s.Optional()); err != nil {
		return nil, err
	}
	return f.schema.Build()
}

// appendFlat reads a struct and appends its fields and those below it. All fields below an optional struct are optional.
func (t *flatten) appendFlat(dst []byte, r *connectapi.Reader, s *connectapi.Schema, isOptional bool) []byte {
	for _, f := range s.Fields() {
		isFieldOptional := isOptional || f.Schema.Optional()
		switch {
		case f.Schema.Optional() && !r.Union():
			dst = t.appendNull(dst, f)
		case f.Schema.Type() == connectapi.TypeStruct:
			dst = t.appendFlat(dst, r, f.Schema, isFieldOptional)
		default:
			if isFieldOptional {
				dst = connectapi.AppendNotNull(dst)
			}
			rest := r.Rest()
			r.SkipPresent(f.Schema)
			dst = append(dst, rest[:len(rest)-r.Len()]...)
		}
	}
	return dst
}

// appendNull appends what stands for an optional field that is null.
func (t *flatten) appendNull(dst []byte, f connectapi.Field) []byte {
	if !f.Schema.HasDefault() || f.Schema.Type() == connectapi.TypeStruct {
		return appendFlatNulls(dst, f.Schema)
	}

	v := t.nulls.Replace(connectapi.NewValue(f.Schema, nil))
	dst, _ = connectapi.AppendNested(dst, v) // it only fails for a null that is not optional
	return dst
}

func appendFlatNulls(dst []byte, s *connectapi.Schema) []byte {
	if s.Type() != connectapi.TypeStruct {
		return connectapi.AppendNull(dst)
	}
	for _, f := range s.Fields() {
		dst = appendFlatNulls(dst, f.Schema)
	}
	return dst
}

// flattener collects the fields of a flat schema, or the members of a flat object.
type flattener struct {
	delimiter string
	nameBytes int // with the defaults
	members   int // at all depths

	schema *connectapi.Builder
	object smt.Object
}

func (f *flattener) join(prefix, name string) (string, error) {
	if prefix != "" {
		name = prefix + f.delimiter + name
	}
	return name, f.count(len(name))
}

func (f *flattener) count(bytes int) error {
	if f.nameBytes += bytes; f.nameBytes > maxFlatNames {
		return errTooLargeToFlatten
	}
	return nil
}

// addFields adds the fields of a struct. defaults has its schema and its default, which is inherited by the fields that
// have none.
func (f *flattener) addFields(prefix string, defaults connectapi.Value, isOptional bool) error {
	for _, field := range defaults.Schema().Fields() {
		name, err := f.join(prefix, field.Name)
		if err != nil {
			return err
		}

		defaultValue := connectapi.NewValue(field.Schema, field.Schema.EncodedDefault())
		if defaultValue.IsNull() {
			if defaultValue, err = defaults.FieldAt(field.Index); err != nil {
				return err
			}
		}
		if err := f.addField(name, defaultValue, isOptional || field.Schema.Optional()); err != nil {
			return err
		}
	}
	return nil
}

func (f *flattener) addField(name string, defaultValue connectapi.Value, isOptional bool) error {
	s := defaultValue.Schema()
	switch {
	case s.Type() == connectapi.TypeStruct:
		return f.addFields(name, defaultValue, isOptional)
	case s.Type() == connectapi.TypeMap:
		return fmt.Errorf("field %s is a map, which can't be flattened; drop it with ReplaceField", name)
	case isOptional:
		s = s.AsOptional()
	}

	if err := f.count(len(defaultValue.Encoded())); err != nil {
		return err
	}
	s, err := s.Builder().BuildWithDefault(defaultValue.Encoded())
	if err != nil {
		return err
	}
	f.schema.Field(name, s)
	return nil
}

func (f *flattener) addMembers(prefix string, v connectapi.Value, depth int) error {
	if depth > connectapi.MaxSchemaDepth {
		return errTooLargeToFlatten
	}
	object, err := smt.ParseObject(v)
	if err != nil {
		return err
	}
	if f.members += len(object); f.members > jsonvalue.MaxValues {
		return jsonvalue.ErrTooManyValues
	}

	for _, member := range object {
		if member.Name, err = f.join(prefix, member.Name); err != nil {
			return err
		}

		if value := smt.JSON(member.Value); !smt.IsObject(value) {
			f.object = append(f.object, member)
		} else if err := f.addMembers(member.Name, value, depth+1); err != nil {
			return err
		}
	}
	return nil
}
