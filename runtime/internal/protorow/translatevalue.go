package protorow

import (
	"fmt"
	"math"
	"strconv"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/fit"
)

// fieldType is the type of a single value, with the parameters in the options of its field.
type fieldType struct {
	protoreflect.FieldDescriptor
	params map[string]string
}

func (t fieldType) String() string {
	if t.Message() != nil {
		return string(t.Message().FullName())
	}
	return t.Kind().String()
}

func (t fieldType) isStruct() bool {
	return t.Message() != nil && logicalName(t.Message()) == "" && jsonTypes[t.Message().FullName()] == nil
}

// schema returns the schema that says what the values mean.
func (t fieldType) schema() (*connectapi.Schema, error) {
	v, err := newPlanner(nil).value(t.FieldDescriptor, t.params) // it is no struct
	if err != nil {
		return nil, err
	}
	if v.schema == unsignedSchema {
		return connectapi.Int64Schema, nil
	}

	builder := v.schema.Builder()
	if v.logical == "" {
		describe(builder, t.params)
	}
	return builder.Build()
}

// isWrapper reports whether a message is one of Google's that stand for a single value.
func isWrapper(d protoreflect.MessageDescriptor) bool {
	if d.ParentFile().Package() != wrapperPackage || d.Fields().Len() != 1 {
		return false
	}
	f := d.Fields().Get(0)
	return f.Name() == "value" && f.Message() == nil && !f.IsList()
}

func (b translationBuilder) value(from, to fieldType, path string) (translation, error) {
	switch {
	case from.isStruct() && to.isStruct():
		return b.message(from.Message(), to.Message(), path)
	case to.isStruct() && isWrapper(to.Message()):
		return b.wrapper(from, to, path)
	case from.isStruct() || to.isStruct():
		return nil, fit.Mismatch(path, from.String(), to.String())
	}

	written, err := from.schema()
	if err != nil {
		return nil, err
	}
	read, err := to.schema()
	if err != nil {
		return nil, err
	}
	if err := fit.CheckMeaning(written, read, path); err != nil {
		return nil, err
	}

	if from.Message() != nil && from.String() == to.String() {
		return b.message(from.Message(), to.Message(), path)
	}
	isWholeDecimal := written.Name() == connectapi.DecimalName && from.params[scaleParameter] == "0"
	return func(v protoreflect.Value) (result protoreflect.Value, err error) {
		switch {
		case from.Kind() == protoreflect.Int32Kind || from.Kind() == protoreflect.Int64Kind:
			result, err = to.fromInteger(v.Int())
		case from.String() == to.String():
			result = v
		case from.Kind() == protoreflect.FloatKind || from.Kind() == protoreflect.DoubleKind:
			result, err = to.fromFloat(v.Float())
		case from.Kind() == protoreflect.StringKind:
			result, err = to.fromString(v.String())
		case isWholeDecimal:
			result, err = to.fromWholeDecimal(v.Message())
		}
		if err == nil && !result.IsValid() {
			err = fit.Mismatch("", from.String(), to.String())
		}
		return result, err
	}, nil
}

func (b translationBuilder) wrapper(from, to fieldType, path string) (translation, error) {
	wrapped := to.Message().Fields().Get(0)
	translate, err := b.value(from, fieldType{wrapped, to.params}, path)
	if err != nil {
		return nil, err
	}

	return func(v protoreflect.Value) (protoreflect.Value, error) {
		v, err := translate(v)
		if err != nil {
			return v, err
		}
		wrapper := dynamicpb.NewMessage(to.Message())
		wrapper.Set(wrapped, v)
		return protoreflect.ValueOfMessage(wrapper), nil
	}, nil
}

// noValue is what the following methods return if the type takes no values of their kind.
var noValue protoreflect.Value

func (t fieldType) fromInteger(n int64) (protoreflect.Value, error) {
	switch t.Kind() {
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		return protoreflect.ValueOfInt64(n), nil
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return protoreflect.ValueOfInt32(int32(n)), fit.CheckInt32(n, t.params[typeParameter])
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		if n < 0 {
			return noValue, fit.OutOfRange(n, t.String())
		}
		return protoreflect.ValueOfUint64(uint64(n)), nil
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		if n < 0 || n > math.MaxUint32 {
			return noValue, fit.OutOfRange(n, t.String())
		}
		return protoreflect.ValueOfUint32(uint32(n)), nil
	case protoreflect.FloatKind:
		f, err := fit.ExactFloat32(n)
		return protoreflect.ValueOfFloat32(f), err
	case protoreflect.DoubleKind:
		f, err := fit.ExactFloat64(n)
		return protoreflect.ValueOfFloat64(f), err
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(strconv.FormatInt(n, 10)), nil
	case protoreflect.MessageKind:
		return t.fromTemporal(n)
	}
	return noValue, nil
}

// fromTemporal returns Google's message for a date or a time that has the unit of Kafka Connect's logical type.
func (t fieldType) fromTemporal(n int64) (protoreflect.Value, error) {
	logical := logicalName(t.Message())
	if logical == "" || logical == connectapi.DecimalName {
		return noValue, nil
	}

	r := connectapi.NewReader(connectapi.AppendInt(nil, n))
	encoded, err := appendLogical(nil, &value{logical: logical}, connectapi.Int64Schema, &r)
	if err != nil {
		return noValue, err
	}
	message := dynamicpb.NewMessage(t.Message())
	return protoreflect.ValueOfMessage(message), proto.Unmarshal(encoded, message)
}

func (t fieldType) fromWholeDecimal(decimal protoreflect.Message) (protoreflect.Value, error) {
	unscaled := decimal.Get(decimal.Descriptor().Fields().ByName("value")).Bytes()
	if err := connectapi.CheckUnscaled(unscaled); err != nil {
		return noValue, err
	}

	n := connectapi.ParseUnscaled(unscaled)
	isUnsigned := t.Kind() == protoreflect.Uint64Kind || t.Kind() == protoreflect.Fixed64Kind
	switch {
	case n.IsInt64():
		return t.fromInteger(n.Int64())
	case n.IsUint64() && isUnsigned:
		return protoreflect.ValueOfUint64(n.Uint64()), nil
	}
	return noValue, fit.OutOfRange(n, t.String())
}

func (t fieldType) fromFloat(n float64) (protoreflect.Value, error) {
	switch t.Kind() {
	case protoreflect.DoubleKind:
		return protoreflect.ValueOfFloat64(n), nil
	case protoreflect.FloatKind:
		f, err := fit.Float32(n)
		return protoreflect.ValueOfFloat32(f), err
	}
	return noValue, nil
}

func (t fieldType) fromString(text string) (protoreflect.Value, error) {
	switch t.Kind() {
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes([]byte(text)), nil

	case protoreflect.EnumKind:
		symbol := t.Enum().Values().ByName(protoreflect.Name(text))
		if symbol == nil {
			return noValue, fmt.Errorf("the enum %s has no symbol %.100q: register a schema that has it",
				t.Enum().Name(), text)
		}
		return protoreflect.ValueOfEnum(symbol.Number()), nil

	case protoreflect.MessageKind: // arbitrary JSON, or a timestamp as in RFC 3339
		if jsonTypes[t.Message().FullName()] == nil {
			text = strconv.Quote(text)
		}
		data := []byte(text)
		if err := jsonvalue.CheckValues(data); err != nil {
			return noValue, err
		}
		message := dynamicpb.NewMessage(t.Message())
		return protoreflect.ValueOfMessage(message), protojson.Unmarshal(data, message)
	}
	return noValue, nil
}
