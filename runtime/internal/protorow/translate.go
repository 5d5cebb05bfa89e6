package protorow

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/penstockio/penstock/runtime/internal/fit"
	"github.com/penstockio/penstock/runtime/internal/schemasize"
)

// translation returns a value of one schema as a value of another.
type translation func(protoreflect.Value) (protoreflect.Value, error)

// NewTranslator returns a function that appends the data of an [Encoder], whose message is from, as data of another
// message. Fields are found by name, and those that the other message lacks are left out. A value that the other
// message can't hold is an error.
func NewTranslator(from, to protoreflect.MessageDescriptor) (func(dst, data []byte) ([]byte, error), error) {
	if isWrapper(from) && to.Fields().ByName("value") == nil {
		return nil, fit.Mismatch("", string(from.Name()), string(to.FullName()))
	}

	timer := schemasize.StartTimer()
	defer timer.Stop()
	translate, err := translationBuilder{timer}.message(from, to, "")
	if err != nil {
		return nil, err
	}

	return func(dst, data []byte) ([]byte, error) {
		message := dynamicpb.NewMessage(from)
		if err := unmarshal(data, message); err != nil {
			return dst, err
		}
		result, err := translate(protoreflect.ValueOfMessage(message))
		if err != nil {
			return dst, err
		}
		return proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, result.Message().Interface())
	}, nil
}

// translationBuilder builds the translations of a message and of all within it.
type translationBuilder struct{ timer *schemasize.Timer }

func (b translationBuilder) message(from, to protoreflect.MessageDescriptor, path string) (translation, error) {
	var fields []translatedField
	columns, targets := fieldsByColumn(from), fieldsByColumn(to)
	for i := range to.Fields().Len() {
		target := to.Fields().Get(i)
		source := columns[columnName(target)]
		if source == nil && targets[target.JSONName()] == nil {
			source = columns[target.JSONName()]
		}
		if source == nil {
			continue
		}

		f, err := b.field(source, target, fmt.Sprintf("%s.%.100s", path, target.Name()))
		if err != nil {
			return nil, err
		}
		fields = append(fields, f)
	}

	return func(v protoreflect.Value) (protoreflect.Value, error) {
		result := dynamicpb.NewMessage(to)
		for _, f := range fields {
			if err := f.copy(result, v.Message()); err != nil {
				return v, fmt.Errorf("field %s: %w", f.to.Name(), err)
			}
		}
		return protoreflect.ValueOfMessage(result), nil
	}, nil
}

// translatedField is a field that both messages have.
type translatedField struct {
	from, to protoreflect.FieldDescriptor
	key      translation // of a map
	value    translation // of the field, or of the elements of a list or a map
}

func (b translationBuilder) field(from, to protoreflect.FieldDescriptor, path string) (f translatedField, err error) {
	if err := b.timer.Check(); err != nil {
		return f, err
	}

	f = translatedField{from: from, to: to}
	if shape(from) != shape(to) {
		return f, fit.Mismatch(path, shape(from), shape(to))
	}

	_, fromParams := metaOf(from.Options())
	_, toParams := metaOf(to.Options())
	if from.IsMap() {
		if f.key, err = b.value(fieldType{from.MapKey(), nil}, fieldType{to.MapKey(), nil}, path); err != nil {
			return f, err
		}
		from, to = from.MapValue(), to.MapValue()
	}
	f.value, err = b.value(fieldType{from, fromParams}, fieldType{to, toParams}, path)
	return f, err
}

func shape(d protoreflect.FieldDescriptor) string {
	switch {
	case d.IsMap():
		return "a map"
	case d.IsList():
		return "a list"
	}
	return "a single value"
}

func (f translatedField) copy(dst, src protoreflect.Message) error {
	switch {
	case f.from.IsMap():
		return f.copyMap(dst.Mutable(f.to).Map(), src.Get(f.from).Map())
	case f.from.IsList():
		return f.copyList(dst.Mutable(f.to).List(), src.Get(f.from).List())
	case f.from.HasPresence() && !src.Has(f.from):
		return nil
	}

	if oneof := f.to.ContainingOneof(); oneof != nil && dst.WhichOneof(oneof) != nil {
		return fmt.Errorf("%s has a value too, but the oneof %s of the latest schema allows only one",
			dst.WhichOneof(oneof).Name(), oneof.Name())
	}
	v, err := f.value(src.Get(f.from))
	if err != nil {
		return err
	}
	dst.Set(f.to, v)
	return nil
}

func (f translatedField) copyList(dst, src protoreflect.List) error {
	for i := range src.Len() {
		v, err := f.value(src.Get(i))
		if err != nil {
			return err
		}
		dst.Append(v)
	}
	return nil
}

func (f translatedField) copyMap(dst, src protoreflect.Map) error {
	for key, v := range src.Range {
		newKey, err := f.key(key.Value())
		if err != nil {
			return err
		}
		newValue, err := f.value(v)
		if err != nil {
			return err
		}
		dst.Set(newKey.MapKey(), newValue)
	}
	return nil
}
