package avrorow

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/avro"
	"github.com/penstockio/penstock/runtime/internal/schemasize"
)

// Encoder writes values of a schema as Avro. It is not safe for concurrent use.
type Encoder struct {
	text string
	root *step
}

// NewEncoder returns an encoder for values of a schema.
func NewEncoder(s *connectapi.Schema, options Options) (*Encoder, error) {
	text, err := SchemaText(s, options)
	if err != nil {
		return nil, fmt.Errorf("making an Avro schema of %s: %w", s, err)
	}
	return &Encoder{
		text: text,
		root: encodingStep(s, map[*connectapi.Schema]*step{}),
	}, nil
}

// encodingStep returns the step that rewrites values into Avro.
func encodingStep(s *connectapi.Schema, built map[*connectapi.Schema]*step) *step {
	if known := built[s]; known != nil {
		return known
	}

	e := &step{}
	switch s.Type() {
	case connectapi.TypeStruct:
		e.kind = structStep
		for _, f := range s.Fields() {
			e.parts = append(e.parts, encodingStep(f.Schema, built))
		}
		e = e.simplified()
	case connectapi.TypeArray:
		e = (&step{kind: listStep, parts: []*step{encodingStep(s.Elem(), built)}}).simplified()
	case connectapi.TypeMap:
		parts := []*step{encodingStep(s.Keys(), built), encodingStep(s.Elem(), built)}
		e = (&step{kind: listStep, parts: parts}).simplified()
	}
	e.schema = s
	e.isNullSecond = s.Optional() && s.HasDefault()
	built[s] = e
	return e
}

// SchemaText returns the Avro schema.
func (e *Encoder) SchemaText() string { return e.text }

// Append appends a value, which must not be null.
func (e *Encoder) Append(dst []byte, v connectapi.Value) ([]byte, error) {
	s := e.root.schema
	if isPlainBytes(s) {
		return append(dst, v.Encoded()...), nil
	}
	if s.Optional() { // a whole value of ours does not say whether it is null
		if e.root.isNullSecond {
			dst = append(dst, 0)
		} else {
			dst = connectapi.AppendNotNull(dst)
		}
	}
	if s.Type() == connectapi.TypeString || s.Type() == connectapi.TypeBytes {
		return connectapi.AppendBytes(dst, v.Encoded()), nil
	}

	var w rewriter
	w.reset(dst, v.Encoded())
	w.isToAvro = true
	w.present(e.root)
	if err := w.check(); err != nil {
		return dst, fmt.Errorf("writing a value of %s as Avro: %w", s, err)
	}
	w.flush()
	return w.dst, nil
}

// isPlainBytes reports whether whole values of a schema have the type bytes in Avro. Confluent's clients write them without
// their length, unlike everything else, also unlike bytes that may be null.
func isPlainBytes(s *connectapi.Schema) bool {
	return s.Type() == connectapi.TypeBytes && !s.Optional()
}

// Decoder reads Avro into values. It is not safe for concurrent use.
type Decoder struct {
	// MaxSize bounds a decoded value, in bytes. It may be lowered.
	MaxSize int

	root *step
}

// NewDecoder returns a decoder for data that was written with an Avro schema.
func NewDecoder(a *avro.Schema) (*Decoder, error) {
	timer := schemasize.StartTimer()
	defer timer.Stop()

	r := schemaReader{built: map[*avro.Schema]*step{}, timer: timer}
	root, err := r.schema(a, fieldInfo{})
	if err != nil {
		return nil, fmt.Errorf("reading an Avro schema as one of Kafka Connect: %w", err)
	}
	return &Decoder{MaxSize: maxSize, root: root}, nil
}

// Schema returns the schema of the values.
func (d *Decoder) Schema() *connectapi.Schema { return d.root.schema }

// Decode returns the encoded value for Avro data, or nil for null. The result refers to the memory of data or of buffer,
// which is used again by the next call.
func (d *Decoder) Decode(buffer *[]byte, data []byte) ([]byte, error) {
	if isPlainBytes(d.root.schema) && d.root.isCopied() { // and not of the type fixed
		return data, nil
	}
	var w rewriter
	w.reset((*buffer)[:0], data)
	w.maxSize = d.MaxSize
	w.value(d.root)
	if err := w.check(); err != nil {
		return nil, err
	}
	if w.isUnchanged() {
		return whole(d.root.schema, data), nil
	}
	w.flush()
	*buffer = w.dst
	return whole(d.root.schema, w.dst), nil
}

// whole returns a whole value for one that is encoded as part of another one: without the byte that says whether it is
// null, and without the length of a string or of bytes.
func whole(s *connectapi.Schema, part []byte) []byte {
	if !s.Optional() && s.Type() == connectapi.TypeStruct {
		return part
	}

	r := connectapi.NewReader(part)
	if s.Optional() && !r.Union() {
		return nil
	}
	if s.Type() == connectapi.TypeString || s.Type() == connectapi.TypeBytes {
		return r.Bytes()
	}
	return r.Rest()
}
