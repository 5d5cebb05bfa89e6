package convert

import (
	"context"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/javatext"
)

// HeaderConverter converts the values of headers.
type HeaderConverter interface {
	Encode(ctx context.Context, record *kgo.Record, v connectapi.Value) ([]byte, error)

	// Decode never fails: a header must not stop a record. What can't be decoded is returned as bytes.
	Decode(ctx context.Context, record *kgo.Record, data []byte) connectapi.Value
}

// SimpleHeader is the class name of the default header converter.
const SimpleHeader = "org.apache.kafka.connect.storage.SimpleHeaderConverter"

func isSimpleHeader(class string) bool {
	return class == SimpleHeader || class == "SimpleHeaderConverter" || class == "Simple"
}

// NewHeader returns a header converter. An empty class stands for SimpleHeader.
func NewHeader(class string, options Options, cfg map[string]string) (HeaderConverter, error) {
	if class == "" || isSimpleHeader(class) {
		return simpleHeaderConverter{}, nil
	}
	if _, ok := Resolve(class); !ok {
		return nil, unknownClassError(class, SimpleHeader)
	}

	options.Kind = Header
	c, err := New(class, options, cfg)
	if err != nil {
		return nil, err
	}
	return otherHeaderConverter{c}, nil
}

// simpleHeaderConverter writes a header as text, with bytes as base64, and reads strings. Java's guesses numbers from a
// text that it reads. This one does not, so that "007" stays as it is.
type simpleHeaderConverter struct{}

func (simpleHeaderConverter) Encode(_ context.Context, _ *kgo.Record, v connectapi.Value) ([]byte, error) {
	s := v.Schema()
	switch {
	case v.IsNull():
		return nil, nil
	case s == nil:
		return v.AppendText([]byte{})
	case s.Type() == connectapi.TypeString:
		return v.Encoded(), nil
	case s.Type().Primitive():
		return javatext.Append([]byte{}, v)
	}
	return jsonvalue.Format{NumericDecimals: true}.Append([]byte{}, v)
}

func (simpleHeaderConverter) Decode(_ context.Context, _ *kgo.Record, data []byte) connectapi.Value {
	if !utf8.Valid(data) {
		return connectapi.NewValue(connectapi.OptionalBytesSchema, data)
	}
	return connectapi.NewValue(connectapi.OptionalStringSchema, data)
}

// Defaults can make a decoded header much longer than its bytes, and a record may have any number of headers.
const (
	headerGrowthFactor = 16
	freeHeaderSize     = 1 << 10
)

// otherHeaderConverter uses a converter for keys and values.
type otherHeaderConverter struct{ converter Converter }

func (h otherHeaderConverter) Encode(ctx context.Context, record *kgo.Record, v connectapi.Value) ([]byte, error) {
	return h.converter.Encode(ctx, record, v)
}

func (h otherHeaderConverter) Decode(ctx context.Context, record *kgo.Record, data []byte) connectapi.Value {
	v, err := h.converter.Decode(ctx, record, data)
	if err != nil || len(v.Encoded()) > headerGrowthFactor*len(data)+freeHeaderSize {
		return connectapi.NewValue(connectapi.OptionalBytesSchema, data)
	}
	return v.Clone() // a record has several headers, and each call changes the memory of the one before
}
