package jsonvalue

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"math"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxSize bounds the JSON of one value. The names of fields and the defaults of a schema can make it many times as
// long as the value.
const maxSize = 128 << 20

// Format says how values are written and read.
type Format struct {
	// NumericDecimals writes decimals as numbers. Otherwise they are base64, like other bytes. Both are read.
	NumericDecimals bool

	// NullsToDefaults replaces a null by the default of its schema, if that has one.
	NullsToDefaults bool

	// IsJSONSchema writes and reads values as schemas of the type JSON Schema describe them, and not as Kafka Connect's
	// JsonConverter has them. An entry of a map whose keys are no strings is an object with a key and a value, not an array.
	// Of a struct that stands for a union, only the field with a value is written.
	IsJSONSchema bool

	// A format is passed by value for each field of a struct. With a fifth field it no longer fits into the registers,
	// and writing takes a quarter longer. So further state belongs behind this pointer.
	state *formatState
}

// formatState is what a format from Remembering or LikeJackson has beside its options.
type formatState struct {
	plans         map[*connectapi.Schema]*structPlan
	plannedSize   int // of the schemas in plans
	isLikeJackson bool
	maxSize       int // 0: the constant maxSize

	meansDefault func(*connectapi.Schema) bool // may be nil
}

// Remembering returns the same format with a memory for its plans of structs. The result is for writing or for reading, and not
// safe for concurrent use.
func (f Format) Remembering() Format {
	f.state = &formatState{plans: map[*connectapi.Schema]*structPlan{}, isLikeJackson: f.isLikeJackson()}
	return f
}

// LikeJackson is like [Format.Remembering], but the result writes strings and numbers with the same bytes as Java's
// library Jackson, such as "\uD83D\uDE00" and 1.0E7. The bytes of a key choose its partition.
func (f Format) LikeJackson() Format {
	f = f.Remembering()
	f.state.isLikeJackson = true
	return f
}

// WritingDefaults is like [Format.Remembering], but the result also writes the default for a null if meansDefault reports true for
// its schema, which has a default.
func (f Format) WritingDefaults(meansDefault func(*connectapi.Schema) bool) Format {
	f = f.Remembering()
	f.state.meansDefault = meansDefault
	return f
}

func (f Format) writesDefault(s *connectapi.Schema) bool {
	return f.NullsToDefaults || f.state != nil && f.state.meansDefault != nil && f.state.meansDefault(s)
}

// minMaxSize is the lowest limit that Limited can set.
const minMaxSize = 64 << 10

// Limited is like [Format.Remembering], but the result fails soon after it has written size bytes, or 64 KiB if that is more.
func (f Format) Limited(size int) Format {
	f = f.Remembering()
	f.state.maxSize = max(size, minMaxSize)
	return f
}

func (f Format) maxSize() int {
	if f.state == nil || f.state.maxSize == 0 {
		return maxSize
	}
	return f.state.maxSize
}

func (f Format) isTooLong(size int) bool { return size > minMaxSize && size > f.maxSize() }

func (f Format) tooLongError() error {
	return fmt.Errorf("the value is longer than %.3g MiB", float64(f.maxSize())/(1<<20))
}

func (f Format) isLikeJackson() bool { return f.state != nil && f.state.isLikeJackson }

// UnionName is the name of structs that stand for a union: a value that has one of several types. The struct has a field
// for each type, of which one is not null.
const UnionName = "io.confluent.connect.json.OneOf"

// Append appends the JSON of a value.
func (f Format) Append(dst []byte, v connectapi.Value) ([]byte, error) {
	s := v.Schema()
	if v.IsNull() {
		return f.appendNull(dst, s)
	}
	if s == nil {
		return append(dst, v.Encoded()...), nil // it is JSON already
	}

	switch s.Type() {
	case connectapi.TypeString:
		return f.appendText(dst, s, v.Encoded())
	case connectapi.TypeBytes:
		return f.appendBytes(dst, s, v.Encoded())
	}
	r := v.Reader()
	dst, err := f.appendPresent(dst, s, &r)
	if err == nil {
		err = r.Err()
	}
	return dst, err
}

// appendNull appends what stands for a null: null, or the default of the schema.
func (f Format) appendNull(dst []byte, s *connectapi.Schema) ([]byte, error) {
	if s != nil && s.HasDefault() && f.writesDefault(s) {
		return f.Append(dst, connectapi.NewValue(s, s.EncodedDefault()))
	}
	return append(dst, "null"...), nil
}

// appendPart appends a value that is part of another one.
func (f Format) appendPart(dst []byte, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	if f.isTooLong(len(dst)) {
		return dst, connectapi.DataError(fmt.Errorf("its JSON is longer than %.3g MiB", float64(f.maxSize())/(1<<20)))
	}
	if s.Optional() && !r.Union() {
		return f.appendNull(dst, s)
	}
	return f.appendPresent(dst, s, r)
}

// appendPresent appends a value that is not null. What comes before optional values was read.
func (f Format) appendPresent(dst []byte, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	switch s.Type() {
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64:
		return strconv.AppendInt(dst, r.Int(), 10), nil
	case connectapi.TypeFloat32:
		return f.appendFloat(dst, float64(r.Float32()), 32), nil
	case connectapi.TypeFloat64:
		return f.appendFloat(dst, r.Float64(), 64), nil
	case connectapi.TypeBoolean:
		return strconv.AppendBool(dst, r.Bool()), nil
	case connectapi.TypeString:
		return f.appendText(dst, s, r.Bytes())
	case connectapi.TypeBytes:
		return f.appendBytes(dst, s, r.Bytes())
	case connectapi.TypeStruct:
		return f.appendStruct(dst, s, r)
	case connectapi.TypeArray:
		return f.appendArray(dst, s, r)
	case connectapi.TypeMap:
		return f.appendMap(dst, s, r)
	}
	return dst, fmt.Errorf("%s has no JSON form", s)
}

func (f Format) appendStruct(dst []byte, s *connectapi.Schema, r *connectapi.Reader) (_ []byte, err error) {
	if f.isUnion(s) {
		return f.appendUnion(dst, s, r)
	}

	dst = append(dst, '{')
	start, rest := len(dst), r.Rest()
	plan := f.plan(s)
	repeatedFields, length, text := plan.lastWritten.Begin(rest)
	r.Advance(length)
	dst = append(dst, text...)

	fields, remembers := s.Fields(), f.state != nil && plan.lastWritten.IsWorthIt()
	for i := repeatedFields; i < len(fields); i++ {
		if dst, err = f.appendPart(append(dst, plan.prefixes[i]...), fields[i].Schema, r); err != nil {
			return dst, fmt.Errorf("field %s: %w", fields[i].Name, err)
		}
		if remembers {
			plan.lastWritten.Add(len(rest)-r.Len(), len(dst)-start)
		}
	}

	if remembers && r.Err() == nil {
		plan.lastWritten.End(rest[:len(rest)-r.Len()], dst[start:])
	}
	return append(dst, '}'), r.Err()
}

func (f Format) appendArray(dst []byte, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	dst = append(dst, '[')
	err := eachElement(s, r, func(isFirst bool) (err error) {
		if !isFirst {
			dst = append(dst, ',')
		}
		dst, err = f.appendPart(dst, s.Elem(), r)
		return err
	})
	return append(dst, ']'), err
}

// appendMap appends an object if the keys are strings, and otherwise an array of pairs.
func (f Format) appendMap(dst []byte, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	if f.isObject(s) {
		return f.appendObject(dst, s, r)
	}

	beforeKey, beforeValue, end := `[`, `,`, byte(']')
	if f.IsJSONSchema {
		beforeKey, beforeValue, end = `{"key":`, `,"value":`, '}'
	}
	dst = append(dst, '[')
	err := eachElement(s, r, func(isFirst bool) (err error) {
		if !isFirst {
			dst = append(dst, ',')
		}
		dst = append(dst, beforeKey...)
		if dst, err = f.appendPart(dst, s.Keys(), r); err != nil {
			return err
		}
		dst = append(dst, beforeValue...)
		dst, err = f.appendPart(dst, s.Elem(), r)
		dst = append(dst, end)
		return err
	})
	return append(dst, ']'), err
}

func (f Format) appendObject(dst []byte, s *connectapi.Schema, r *connectapi.Reader) ([]byte, error) {
	dst = append(dst, '{')
	err := eachElement(s, r, func(isFirst bool) (err error) {
		if !isFirst {
			dst = append(dst, ',')
		}
		dst = appendString(dst, f.readMemberName(s.Keys(), r), f.escapes())
		dst, err = f.appendPart(append(dst, ':'), s.Elem(), r)
		return err
	})
	return append(dst, '}'), err
}

// readMemberName reads a key of a map that is an object. A null becomes the name "null", as in Kafka Connect.
func (f Format) readMemberName(keys *connectapi.Schema, r *connectapi.Reader) []byte {
	switch {
	case !keys.Optional() || r.Union():
		return r.Bytes()
	case f.NullsToDefaults && keys.HasDefault():
		return keys.EncodedDefault()
	}
	return []byte("null")
}

// isObject reports whether a map is written as an object.
func (f Format) isObject(s *connectapi.Schema) bool {
	return s.Keys().Type() == connectapi.TypeString && !(f.IsJSONSchema && s.Keys().Optional())
}

// eachElement calls do for each element of an array, or for each entry of a map, which do has to read.
func eachElement(s *connectapi.Schema, r *connectapi.Reader, do func(isFirst bool) error) error {
	isFirst := true
	for n := r.Block(s); n > 0; n = r.Block(s) {
		for range n {
			if err := do(isFirst); err != nil {
				return err
			}
			if r.Err() != nil {
				return r.Err()
			}
			isFirst = false
		}
	}
	return r.Err()
}

func (f Format) appendBytes(dst []byte, s *connectapi.Schema, v []byte) ([]byte, error) {
	if f.NumericDecimals && s.Name() == connectapi.DecimalName {
		scale, err := s.Scale()
		if err := cmp.Or(err, connectapi.CheckUnscaled(v)); err != nil {
			return dst, err
		}
		if f.isLikeJackson() {
			return appendJacksonDecimal(dst, v, scale), nil
		}
		return appendDecimal(dst, v, scale), nil
	}

	dst = append(dst, '"')
	dst = base64.StdEncoding.AppendEncode(dst, v)
	return append(dst, '"'), nil
}

// appendFloat appends the shortest number that is read as the same float. It always has a point or an exponent. NaN
// and the infinities are strings, as Jackson writes them.
func (f Format) appendFloat(dst []byte, n float64, bits int) []byte {
	if f.isLikeJackson() || math.IsNaN(n) || math.IsInf(n, 0) {
		return appendJacksonFloat(dst, n, bits)
	}

	magnitude := math.Abs(n)
	if magnitude != 0 && (magnitude < 1e-6 || magnitude >= 1e21) {
		return strconv.AppendFloat(dst, n, 'e', -1, bits)
	}
	start := len(dst)
	dst = strconv.AppendFloat(dst, n, 'f', -1, bits)
	for _, c := range dst[start:] {
		if c == '.' {
			return dst
		}
	}
	return append(dst, ".0"...)
}
