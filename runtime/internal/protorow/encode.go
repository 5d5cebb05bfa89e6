package protorow

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/protobuf"
)

// Encoder writes values of a schema as Protobuf. It is safe for concurrent use.
type Encoder struct {
	schema *connectapi.Schema
	text   string
	plan   *message
}

// NewEncoder returns an encoder for values of a schema.
func NewEncoder(s *connectapi.Schema, options Options) (*Encoder, error) {
	text, err := SchemaText(s, options)
	if err != nil {
		return nil, fmt.Errorf("making a Protobuf schema of %s: %w", s, err)
	}
	parsed, err := protobuf.Parse(text, nil)
	if err != nil {
		return nil, fmt.Errorf("making a Protobuf schema of %s: %w", s, err)
	}
	plan, err := planOf(parsed.File.Messages().Get(0), ExactMilliseconds)
	if err != nil {
		return nil, fmt.Errorf("making a Protobuf schema of %s: %w", s, err)
	}
	return &Encoder{schema: s, text: parsed.Canonical(), plan: plan}, nil
}

// SchemaText returns the Protobuf schema.
func (e *Encoder) SchemaText() string { return e.text }

// Append appends a value, which must not be null.
func (e *Encoder) Append(dst []byte, v connectapi.Value) ([]byte, error) {
	r := v.Reader()
	if e.schema.Type() == connectapi.TypeStruct {
		return appendMessage(dst, e.plan, e.schema, &r)
	}

	if e.schema.Type() == connectapi.TypeString || e.schema.Type() == connectapi.TypeBytes { // without a length
		if len(v.Encoded()) == 0 {
			return dst, nil
		}
		dst = protowire.AppendTag(dst, 1, protowire.BytesType)
		return protowire.AppendBytes(dst, v.Encoded()), nil
	}
	return appendField(dst, &e.plan.fields[0], e.schema.AsRequired(), &r)
}

func appendMessage(dst []byte, m *message, s *connectapi.Schema, r *connectapi.Reader) (_ []byte, err error) {
	for i, f := range s.Fields() {
		if f.Schema.Optional() && !r.Union() {
			continue
		}
		if dst, err = appendField(dst, &m.fields[i], f.Schema, r); err != nil {
			return dst, fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	return dst, r.Err()
}

// appendField appends a field that is not null. s is the schema of the row, which can differ from the plan's in whether
// elements are optional.
func appendField(dst []byte, f *field, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	switch {
	case f.key != nil:
		return appendMap(dst, f, s, r)
	case f.isList:
		return appendList(dst, f, s, r)
	}

	start := len(dst)
	dst = protowire.AppendTag(dst, f.number, f.value.wireType())
	contentStart := len(dst)
	dst, err := appendValue(dst, &f.value, s, r)

	// A number that is 0 and an empty text are left out, unless that would mean null. Then all bytes of the value are 0.
	isDefault := !s.Optional() && f.value.kind != protoreflect.MessageKind &&
		!slices.ContainsFunc(dst[contentStart:], func(b byte) bool { return b != 0 })
	if isDefault {
		dst = dst[:start]
	}
	return dst, err
}

func (v *value) wireType() protowire.Type {
	switch v.kind {
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return protowire.Fixed32Type
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return protowire.Fixed64Type
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	}
	return protowire.VarintType
}

// withLength appends what write appends, with its length before it.
func withLength(dst []byte, write func(dst []byte) ([]byte, error)) ([]byte, error) {
	start := len(dst)
	dst, err := write(dst)
	if err != nil {
		return dst, err
	}
	return slices.Insert(dst, start, protowire.AppendVarint(nil, uint64(len(dst)-start))...), nil
}

// appendValue appends a value without its tag.
func appendValue(dst []byte, v *value, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	switch v.kind {
	case protoreflect.StringKind, protoreflect.BytesKind:
		return protowire.AppendBytes(dst, r.Bytes()), r.Err()
	case protoreflect.FloatKind:
		return protowire.AppendFixed32(dst, math.Float32bits(r.Float32())), r.Err()
	case protoreflect.DoubleKind:
		return protowire.AppendFixed64(dst, math.Float64bits(r.Float64())), r.Err()
	case protoreflect.BoolKind:
		return protowire.AppendVarint(dst, protowire.EncodeBool(r.Bool())), r.Err()
	case protoreflect.MessageKind:
		return withLength(dst, func(dst []byte) ([]byte, error) {
			if v.message != nil {
				return appendMessage(dst, v.message, s, r)
			}
			return appendLogical(dst, v, s, r)
		})
	}
	return protowire.AppendVarint(dst, uint64(r.Int())), r.Err()
}

// appendLogical appends the fields of the message for a logical type.
func appendLogical(dst []byte, v *value, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	number := func(field protowire.Number, n int64) {
		if n != 0 {
			dst = protowire.AppendTag(dst, field, protowire.VarintType)
			dst = protowire.AppendVarint(dst, uint64(n))
		}
	}

	switch v.logical {
	case connectapi.DecimalName:
		scale, err := s.Scale()
		if err != nil {
			return dst, err
		}
		dst = protowire.AppendTag(dst, 1, protowire.BytesType)
		dst = protowire.AppendBytes(dst, r.Bytes())
		if text, ok := s.Parameter(connectPrecision); ok {
			precision, _ := strconv.Atoi(text)
			number(2, int64(precision))
		}
		number(3, int64(scale))

	case connectapi.DateName:
		day := time.Unix(r.Int()*24*60*60, 0).UTC()
		number(1, int64(day.Year()))
		number(2, int64(day.Month()))
		number(3, int64(day.Day()))

	case connectapi.TimeName:
		sinceMidnight := time.Duration(r.Int()) * time.Millisecond
		if sinceMidnight < 0 || sinceMidnight >= 24*time.Hour {
			return dst, fmt.Errorf("%v is no time of day", sinceMidnight)
		}
		number(1, int64(sinceMidnight/time.Hour))
		number(2, int64(sinceMidnight/time.Minute%60))
		number(3, int64(sinceMidnight/time.Second%60))
		number(4, int64(sinceMidnight%time.Second))

	default: // a timestamp
		at := time.UnixMilli(r.Int())
		number(1, at.Unix())
		number(2, int64(at.Nanosecond()))
	}
	return dst, r.Err()
}

var errNullElement = errors.New("Protobuf has no null in lists and maps")

// eachElement calls do for each element of a list, or for each entry of a map, which do has to read.
func eachElement(s *connectapi.Schema, r *connectapi.Reader, do func() error) error {
	for n := r.Block(s); n > 0; n = r.Block(s) {
		for range n {
			if err := do(); err != nil {
				return err
			}
			if r.Err() != nil {
				return r.Err()
			}
		}
	}
	return r.Err()
}

func appendList(dst []byte, f *field, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	isPacked := f.value.wireType() != protowire.BytesType // numbers have one tag for all
	write := func(dst []byte) ([]byte, error) {
		err := eachElement(s, r, func() (err error) {
			if s.Elem().Optional() && !r.Union() {
				return errNullElement
			}
			if !isPacked {
				dst = protowire.AppendTag(dst, f.number, protowire.BytesType)
			}
			dst, err = appendValue(dst, &f.value, s.Elem(), r)
			return err
		})
		return dst, err
	}
	if !isPacked {
		return write(dst)
	}

	start := len(dst)
	dst = protowire.AppendTag(dst, f.number, protowire.BytesType)
	contentStart := len(dst)
	dst, err := withLength(dst, write)
	if len(dst) == contentStart+1 { // only the length, which is 0
		dst = dst[:start]
	}
	return dst, err
}

func appendMap(dst []byte, f *field, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	err := eachElement(s, r, func() (err error) {
		dst = protowire.AppendTag(dst, f.number, protowire.BytesType)
		dst, err = withLength(dst, func(dst []byte) ([]byte, error) {
			dst, err := appendEntryPart(dst, 1, f.key, s.Keys(), r)
			if err != nil {
				return dst, err
			}
			return appendEntryPart(dst, 2, &f.value, s.Elem(), r)
		})
		return err
	})
	return dst, err
}

func appendEntryPart(dst []byte, number protowire.Number, v *value, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	if s.Optional() && !r.Union() {
		return dst, errNullElement
	}
	return appendValue(protowire.AppendTag(dst, number, v.wireType()), v, s, r)
}
