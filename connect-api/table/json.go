package table

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// MaxJSONBytes bounds the JSON of a value. The names of fields can make it far longer than the record.
const MaxJSONBytes = 64 << 20

// ErrNotFinite is the error for NaN or an infinite float in JSON. See [Limits.OnlyFiniteNumbers].
var ErrNotFinite = errors.New("JSON has no NaN and no infinity")

// AppendFunc appends a value that is not null.
type AppendFunc func(dst []byte, v connectapi.Value) ([]byte, error)

// AppendIntFunc appends a value that is encoded as the integer n.
type AppendIntFunc func(dst []byte, n int64) ([]byte, error)

// JSONOptions say how a [JSONEncoder] writes values.
type JSONOptions struct {
	DecimalsAsText bool // for readers that would make floats of them
	MapsAsEntries  bool // all maps become [{"key":…,"value":…}], and not only those whose keys are not plain strings
	EmbedsJSON     bool // a value of the kind JSON is written as it is, and not as a string

	// Override returns how the values at a path are written, or nil for the usual way. The path has the names of fields with
	// dots between them. The elements of an array have its path. Override may be nil.
	Override func(path string, t *Type) AppendFunc

	// OverrideInt is a faster Override for the types that are encoded as integers, and is asked first. It may be nil.
	OverrideInt func(path string, t *Type) AppendIntFunc
}

// LikeJSONConverter is an Override that writes the parts of a value which need no decoding as Kafka Connect's JsonConverter does.
func LikeJSONConverter(_ string, t *Type) AppendFunc {
	needsDecoding := func(t *Type) bool {
		return (t.Kind.HasDate() || t.Kind == Time) && t.Unit > 0 || t.Kind == Decimal && !t.HasScale || t.IsUnsigned
	}
	if t.Contains(needsDecoding) {
		return nil
	}
	return jsonvalue.Format{NumericDecimals: true}.Limited(MaxJSONBytes).Append
}

// JSONEncoder writes the values of one type as JSON on one line. Numbers keep all their digits, and a whole float gets ".0".
// Dates and times become their text, see [Type.AppendText]. Bytes and bits are base64, and a Geometry is an object. It is not
// safe for concurrent use.
type JSONEncoder struct {
	root  *jsonNode
	limit int   // the length of dst at which the present value is too long
	err   error // of the present value
}

// jsonForm is how a value becomes JSON.
type jsonForm uint8

const (
	formCustom jsonForm = iota
	formCustomInt
	formInt
	formFloat32
	formFloat64
	formBool
	formString
	formBytes
	formArray
	formObject
	formEntries
	formStruct
)

// jsonNode is a type that is made ready for writing.
type jsonNode struct {
	form       jsonForm
	isOptional bool
	schema     *connectapi.Schema
	custom     AppendFunc
	customInt  AppendIntFunc
	key, elem  *jsonNode
	fields     []jsonField
}

type jsonField struct {
	prefix []byte // ,"name":
	node   *jsonNode
}

// NewJSONEncoder returns an encoder for the values of a type.
func NewJSONEncoder(t *Type, options JSONOptions) *JSONEncoder {
	return &JSONEncoder{root: options.nodeOf("", t)}
}

var physicalForms = map[connectapi.Type]jsonForm{
	connectapi.TypeInt8:    formInt,
	connectapi.TypeInt16:   formInt,
	connectapi.TypeInt32:   formInt,
	connectapi.TypeInt64:   formInt,
	connectapi.TypeFloat32: formFloat32,
	connectapi.TypeFloat64: formFloat64,
	connectapi.TypeBoolean: formBool,
	connectapi.TypeString:  formString,
	connectapi.TypeBytes:   formBytes,
	connectapi.TypeArray:   formArray,
	connectapi.TypeMap:     formObject,
	connectapi.TypeStruct:  formStruct,
}

func (o JSONOptions) nodeOf(path string, t *Type) *jsonNode {
	n := &jsonNode{schema: t.Schema, isOptional: t.Schema.Optional()}
	if o.OverrideInt != nil && physicalForms[t.Schema.Type()] == formInt {
		if n.customInt = o.OverrideInt(path, t); n.customInt != nil {
			n.form = formCustomInt
			return n
		}
	}
	if n.custom = o.customFor(path, t); n.custom != nil {
		return n
	}

	within := func(name string) string {
		if path == "" {
			return name
		}
		return path + "." + name
	}
	switch n.form = physicalForms[t.Schema.Type()]; n.form {
	case formArray:
		n.elem = o.nodeOf(path, t.Elem)
	case formObject:
		n.key, n.elem = &jsonNode{form: formString}, o.nodeOf(within("value"), t.Elem)
		if o.MapsAsEntries || !t.Key.IsText() || t.Key.Schema.Optional() {
			n.form, n.key = formEntries, o.nodeOf(within("key"), t.Key)
		}
	case formStruct:
		var separator []byte
		for _, f := range t.Fields {
			prefix := append(jsonvalue.AppendString(separator, f.Name), ':')
			n.fields, separator = append(n.fields, jsonField{prefix, o.nodeOf(within(f.Name), f.Type)}), []byte{','}
		}
	}
	return n
}

// customFor returns how the values of a type are written, or nil if they are written as they are encoded.
func (o JSONOptions) customFor(path string, t *Type) AppendFunc {
	if o.Override != nil {
		if custom := o.Override(path, t); custom != nil {
			return custom
		}
	}

	switch k := t.Kind; {
	case k == JSON && (o.EmbedsJSON || t.IsJSONText()):
		return AppendCompactJSON
	case k.HasDate(), k == Time, k == Duration, k == Decimal && o.DecimalsAsText:
		return t.appendQuotedText
	case k == Decimal, t.IsUnsigned, t.IsJSONText():
		return t.AppendText
	}
	return nil
}

// appendQuotedText appends a text that needs no escapes as a string.
func (t *Type) appendQuotedText(dst []byte, v connectapi.Value) ([]byte, error) {
	dst, err := t.AppendText(append(dst, '"'), v)
	return append(dst, '"'), err
}

// AppendCompactJSON appends a value that has JSON as its text, on one line. It returns an error if that is not valid.
func AppendCompactJSON(dst []byte, v connectapi.Value) ([]byte, error) {
	buffer := bytes.NewBuffer(dst)
	if err := json.Compact(buffer, v.Encoded()); err != nil {
		return dst, fmt.Errorf("the value is not valid JSON: %w", err)
	}
	return buffer.Bytes(), nil
}

// Append appends the JSON of a value that has the encoder's type. After an error the result has the length of dst.
func (e *JSONEncoder) Append(dst []byte, v connectapi.Value) ([]byte, error) {
	start := len(dst)
	e.limit, e.err = start+MaxJSONBytes, nil

	switch n := e.root; {
	case v.IsNull():
		return append(dst, "null"...), nil
	case n.form == formCustom:
		dst = e.appendCustom(dst, n, v)
	case n.form == formString: // a whole string has no length before it
		return jsonvalue.AppendString(dst, v.Encoded()), nil
	case n.form == formBytes:
		return appendBase64(dst, v.Encoded()), nil
	default:
		var in connectapi.Reader
		in.Reset(v.Encoded()) // v.Reader would copy the struct, which stalls the processor
		dst = e.appendPresent(dst, n, &in)
		if err := in.Err(); err != nil {
			e.err = err
		} else if e.err == nil && in.Len() > 0 {
			e.err = fmt.Errorf("the value has %d bytes more than its schema says", in.Len())
		}
	}

	if e.err != nil {
		return dst[:start], e.err
	}
	return dst, nil
}

// append appends a value that is a part of another.
func (e *JSONEncoder) append(dst []byte, n *jsonNode, in *connectapi.Reader) []byte {
	switch {
	case n.form == formCustom:
		if v := in.Value(n.schema); !v.IsNull() {
			return e.appendCustom(dst, n, v)
		}
	case n.isOptional && !in.Union():
	default:
		return e.appendPresent(dst, n, in)
	}
	return append(dst, "null"...)
}

func (e *JSONEncoder) appendCustom(dst []byte, n *jsonNode, v connectapi.Value) []byte {
	extended, err := n.custom(dst, v)
	if err != nil {
		e.err = cmp.Or(e.err, err)
		return dst
	}
	return extended
}

func (e *JSONEncoder) appendCustomInt(dst []byte, n *jsonNode, value int64) []byte {
	extended, err := n.customInt(dst, value)
	if err != nil {
		e.err = cmp.Or(e.err, err)
		return dst
	}
	return extended
}

func (e *JSONEncoder) appendPresent(dst []byte, n *jsonNode, in *connectapi.Reader) []byte {
	switch n.form {
	case formInt:
		return strconv.AppendInt(dst, in.Int(), 10)
	case formCustomInt:
		return e.appendCustomInt(dst, n, in.Int())
	case formString:
		return jsonvalue.AppendString(dst, in.Bytes())
	case formFloat32:
		return e.appendFloat(dst, float64(in.Float32()), 32)
	case formFloat64:
		return e.appendFloat(dst, in.Float64(), 64)
	case formBool:
		return strconv.AppendBool(dst, in.Bool())
	case formBytes:
		return appendBase64(dst, in.Bytes())
	case formStruct:
		return e.appendFields(dst, n.fields, in)
	}
	return e.appendElements(dst, n, in)
}

// appendFields appends a struct. It does what append does for each field, but saves the most frequent forms two calls.
func (e *JSONEncoder) appendFields(dst []byte, fields []jsonField, in *connectapi.Reader) []byte {
	dst = append(dst, '{')
	for i := range fields {
		dst = append(dst, fields[i].prefix...)

		switch n := fields[i].node; {
		case n.form == formCustom:
			dst = e.append(dst, n, in)
		case n.isOptional && !in.Union():
			dst = append(dst, "null"...)
		case n.form == formInt:
			dst = strconv.AppendInt(dst, in.Int(), 10)
		case n.form == formString:
			dst = jsonvalue.AppendString(dst, in.Bytes())
		case n.form == formCustomInt:
			dst = e.appendCustomInt(dst, n, in.Int())
		default:
			dst = e.appendPresent(dst, n, in)
		}
	}
	return append(dst, '}')
}

// appendElements appends an array or a map.
func (e *JSONEncoder) appendElements(dst []byte, n *jsonNode, in *connectapi.Reader) []byte {
	brackets := "[]"
	if n.form == formObject {
		brackets = "{}"
	}

	dst = append(dst, brackets[0])
	for count := in.Block(n.schema); count > 0; count = in.Block(n.schema) {
		for range count {
			switch n.form {
			case formObject:
				dst = e.append(append(e.append(dst, n.key, in), ':'), n.elem, in)
			case formEntries:
				dst = e.append(append(dst, `{"key":`...), n.key, in)
				dst = append(e.append(append(dst, `,"value":`...), n.elem, in), '}')
			default:
				dst = e.append(dst, n.elem, in)
			}

			if len(dst) > e.limit {
				e.err = fmt.Errorf("the value has more than %d MiB as JSON", MaxJSONBytes>>20)
			}
			if e.err != nil || in.Err() != nil {
				return dst
			}
			dst = append(dst, ',')
		}
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), brackets[1])
}

// appendFloat appends a float. A whole one gets ".0", so that readers which guess types do not take it for an integer.
func (e *JSONEncoder) appendFloat(dst []byte, f float64, bits int) []byte {
	if !IsFinite(f) {
		e.err = cmp.Or(e.err, ErrNotFinite)
	}

	dst = AppendFloat(dst, f, bits)
	if f == math.Trunc(f) && math.Abs(f) < 1e21 {
		return append(dst, ".0"...)
	}
	return dst
}

func appendBase64(dst, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), data), '"')
}
