package convert

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/javatext"
)

// Java's converter passes its keys on to a serializer and a deserializer, which have their own names for the encoding.
var stringDefinition = mustDefine(
	encodingKey("converter.encoding", connectapi.High),
	encodingKey("key.serializer.encoding", connectapi.Low),
	encodingKey("key.deserializer.encoding", connectapi.Low),
	encodingKey("value.serializer.encoding", connectapi.Low),
	encodingKey("value.deserializer.encoding", connectapi.Low),
)

func encodingKey(name string, importance connectapi.Importance) connectapi.ConfigKey {
	return connectapi.ConfigKey{
		Name:       name,
		Type:       connectapi.StringConfig,
		Default:    new("UTF-8"),
		OneOf:      []string{"UTF-8", "UTF8"},
		Importance: importance,
		Doc:        "Character encoding of the bytes. Only UTF-8 is supported.",
	}
}

// stringConverter writes any value as text, and reads optional strings.
type stringConverter struct {
	kind    Kind
	text    []byte
	maxKept int // see keptBufferSize
}

func newString(options Options, _ map[string]any) (Converter, error) {
	return &stringConverter{kind: options.Kind, maxKept: keptBufferSize(options)}, nil
}

func (c *stringConverter) Encode(_ context.Context, _ *kgo.Record, v connectapi.Value) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}

	text := c.text[:0]
	if text == nil {
		text = []byte{} // an empty text is not null
	}

	var err error
	switch s := v.Schema(); {
	case s != nil && s.Type() == connectapi.TypeString:
		return v.Encoded(), nil
	case s != nil && s.Name() == connectapi.DecimalName:
		text, err = javatext.Append(text, v)
	default:
		text, err = v.AppendText(text)
	}
	c.text = reusable(text, c.maxKept)
	return text, err
}

func (c *stringConverter) Decode(_ context.Context, record *kgo.Record, data []byte) (connectapi.Value, error) {
	if err := checkWrittenAsText(record, c.kind, data); err != nil {
		return connectapi.Value{}, err
	}
	return connectapi.NewValue(connectapi.OptionalStringSchema, data), nil
}

// byteArrayConverter passes bytes through.
type byteArrayConverter struct{}

func newByteArray(Options, map[string]any) (Converter, error) { return byteArrayConverter{}, nil }

func (byteArrayConverter) Encode(_ context.Context, _ *kgo.Record, v connectapi.Value) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}
	if s := v.Schema(); s == nil || s.Type() != connectapi.TypeBytes {
		return nil, connectapi.DataError(fmt.Errorf("ByteArrayConverter converts only bytes, and not %s", describeSchema(s)))
	}
	return v.Encoded(), nil
}

func (byteArrayConverter) Decode(_ context.Context, _ *kgo.Record, data []byte) (connectapi.Value, error) {
	return connectapi.NewValue(connectapi.OptionalBytesSchema, data), nil
}

func describeSchema(s *connectapi.Schema) string {
	if s == nil {
		return "a value without a schema"
	}
	return s.String()
}

// numberConverter writes numbers and booleans with a fixed number of bytes, as Kafka's own serializers do.
type numberConverter struct {
	schema  *connectapi.Schema // optional
	encoded []byte
	decoded []byte
}

func numberFactory(s *connectapi.Schema) factory {
	return factory{
		definition: emptyDefinition,
		make:       func(Options, map[string]any) (Converter, error) { return &numberConverter{schema: s}, nil },
	}
}

func (c *numberConverter) Encode(_ context.Context, _ *kgo.Record, v connectapi.Value) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}
	if v.Schema() == nil { // as after ExtractField on plain JSON
		if data, err := new(jsonvalue.Parser).Parse(nil, c.schema, v.Encoded()); err == nil {
			v = connectapi.NewValue(c.schema, data)
		}
	}
	if s := v.Schema(); s == nil || s.Type() != c.schema.Type() {
		return nil, connectapi.DataError(fmt.Errorf("a converter for %s can't convert %s", c.schema.Type(), describeSchema(s)))
	}

	r := v.Reader()
	encoded := c.encoded[:0]
	switch c.schema.Type() {
	case connectapi.TypeInt16:
		encoded = binary.BigEndian.AppendUint16(encoded, uint16(r.Int()))
	case connectapi.TypeInt32:
		encoded = binary.BigEndian.AppendUint32(encoded, uint32(r.Int()))
	case connectapi.TypeInt64:
		encoded = binary.BigEndian.AppendUint64(encoded, uint64(r.Int()))
	case connectapi.TypeFloat32:
		encoded = binary.BigEndian.AppendUint32(encoded, math.Float32bits(r.Float32()))
	case connectapi.TypeFloat64:
		encoded = binary.BigEndian.AppendUint64(encoded, math.Float64bits(r.Float64()))
	default:
		encoded = connectapi.AppendBool(encoded, r.Bool())
	}
	c.encoded = encoded
	return encoded, r.Err()
}

// numberSizes has the number of bytes for each type.
var numberSizes = map[connectapi.Type]int{
	connectapi.TypeInt16:   2,
	connectapi.TypeInt32:   4,
	connectapi.TypeInt64:   8,
	connectapi.TypeFloat32: 4,
	connectapi.TypeFloat64: 8,
	connectapi.TypeBoolean: 1,
}

func (c *numberConverter) Decode(_ context.Context, record *kgo.Record, data []byte) (connectapi.Value, error) {
	if data == nil {
		return connectapi.NewValue(c.schema, nil), nil
	}
	if size := numberSizes[c.schema.Type()]; len(data) != size {
		return connectapi.Value{}, connectapi.DataError(fmt.Errorf("a %s of topic %s must be %d bytes long, and not %d",
			c.schema.Type(), record.Topic, size, len(data)))
	}

	decoded := c.decoded[:0]
	switch c.schema.Type() {
	case connectapi.TypeInt16:
		decoded = connectapi.AppendInt(decoded, int64(int16(binary.BigEndian.Uint16(data))))
	case connectapi.TypeInt32:
		decoded = connectapi.AppendInt(decoded, int64(int32(binary.BigEndian.Uint32(data))))
	case connectapi.TypeInt64:
		decoded = connectapi.AppendInt(decoded, int64(binary.BigEndian.Uint64(data)))
	case connectapi.TypeFloat32:
		decoded = connectapi.AppendFloat32(decoded, math.Float32frombits(binary.BigEndian.Uint32(data)))
	case connectapi.TypeFloat64:
		decoded = connectapi.AppendFloat64(decoded, math.Float64frombits(binary.BigEndian.Uint64(data)))
	default:
		if data[0] > 1 {
			return connectapi.Value{}, connectapi.DataError(fmt.Errorf("a boolean of topic %s must be the byte 0 or 1", record.Topic))
		}
		decoded = connectapi.AppendBool(decoded, data[0] != 0)
	}
	c.decoded = decoded
	return connectapi.NewValue(c.schema, decoded), nil
}
