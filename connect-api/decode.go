package connectapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
)

// MaxValues limits the members and elements into which a value is taken apart. Each of them takes 50 to 400 bytes of
// memory, and a nested struct takes no encoded byte at all. JSON of one megabyte is always within the limit.
const MaxValues = 500_000

// ErrTooManyValues is the error for more than [MaxValues].
var ErrTooManyValues = fmt.Errorf("it has more than %d members and elements; split it into several records", MaxValues)

// DecodeBytes returns an encoded value as a Go value, which has its own memory. Nil data is null. Without a schema,
// the value is JSON. With one it may have up to [MaxValues] parts; a [Reader] can go through a larger value.
func DecodeBytes(s *Schema, data []byte) (any, error) {
	if data == nil {
		return nil, nil
	}
	if s == nil {
		return decodeJSON(data)
	}
	switch s.typ { // there is no length before these if they are the whole value
	case TypeString:
		return string(data), nil
	case TypeBytes:
		return append([]byte{}, data...), nil
	}

	r := NewReader(data)
	value := r.decodePresent(s)
	r.expectEnd()
	if r.err != nil {
		return nil, r.err
	}
	return value, nil
}

// Decode reads a value that is part of another one, as a Go value. A reader decodes at most [MaxValues] until its Reset.
func (r *Reader) Decode(s *Schema) any {
	r.decodedValues++
	if r.decodedValues > MaxValues && r.err == nil {
		r.err = DataError(ErrTooManyValues)
	}

	if s.optional && !r.Union() {
		return nil
	}
	return r.decodePresent(s)
}

// decodePresent reads a value that is not null. If its schema is optional, the caller has read the marker before it.
func (r *Reader) decodePresent(s *Schema) any {
	switch s.typ {
	case TypeInt8:
		return int8(r.intBetween(math.MinInt8, math.MaxInt8))
	case TypeInt16:
		return int16(r.intBetween(math.MinInt16, math.MaxInt16))
	case TypeInt32:
		return int32(r.intBetween(math.MinInt32, math.MaxInt32))
	case TypeInt64:
		return r.Int()
	case TypeFloat32:
		return r.Float32()
	case TypeFloat64:
		return r.Float64()
	case TypeBoolean:
		return r.Bool()
	case TypeString:
		return r.Text()
	case TypeBytes:
		return append([]byte{}, r.Bytes()...)
	case TypeArray:
		return r.decodeArray(s)
	case TypeMap:
		return r.decodeMap(s)
	case TypeStruct:
		return r.decodeStruct(s)
	}

	r.fail("a schema of no known type")
	return nil
}

func (r *Reader) intBetween(lowest, highest int64) int64 {
	n := r.Int()
	if n < lowest || n > highest {
		r.fail(fmt.Sprintf("%d is outside %d to %d,", n, lowest, highest))
	}
	return n
}

func (r *Reader) decodeStruct(s *Schema) any {
	if len(s.fields) == 0 {
		r.countEmptyValues(1)
	}
	v := NewStructValue(s)
	for i := range s.fields {
		if r.err != nil {
			return nil
		}
		v.values[i] = r.Decode(s.fields[i].Schema)
	}
	return v
}

func (r *Reader) decodeArray(s *Schema) any {
	elements := []any{}
	for {
		count, end := r.blockWithEnd(s)
		if count == 0 {
			return elements
		}
		for range count {
			element := r.Decode(s.elem)
			if r.err != nil {
				return nil
			}
			elements = append(elements, element)
		}
		r.checkBlockEnd(end)
	}
}

// decodeMap returns a map[string]any for keys that are strings, and otherwise a map[any]any.
func (r *Reader) decodeMap(s *Schema) any {
	hasStringKeys := s.keys.typ == TypeString && !s.keys.optional
	byString, byKey := map[string]any{}, map[any]any{}

	for {
		count, end := r.blockWithEnd(s)
		if count == 0 {
			break
		}

		for range count {
			if hasStringKeys {
				key := r.Text()
				byString[key] = r.Decode(s.elem)
			} else {
				key := comparableKey(r.Decode(s.keys))
				byKey[key] = r.Decode(s.elem)
			}
			if r.err != nil {
				return nil
			}
		}
		r.checkBlockEnd(end)
	}

	if hasStringKeys {
		return byString
	}
	return byKey
}

// blockWithEnd is like Block, and also returns the offset at which the block has to end, or -1 if that is not known.
func (r *Reader) blockWithEnd(s *Schema) (count, end int) {
	count, size := r.readBlock(s)
	if size < 0 {
		return count, -1
	}
	return count, r.off + size
}

// checkBlockEnd fails if a block is not as long as it says. Readers that skip the block would continue at
// another offset.
func (r *Reader) checkBlockEnd(end int) {
	if end >= 0 && r.err == nil && r.off != end {
		r.fail(fmt.Sprintf("a block that should end at byte %d ends", end))
	}
}

// BytesKey is a key in a decoded map, if the map's keys are bytes. For arrays and maps, which can't be keys of a Go map
// either, it contains the text that fmt prints for them.
type BytesKey string

func comparableKey(key any) any {
	switch k := key.(type) {
	case []byte:
		return BytesKey(k)
	case []any, map[string]any, map[any]any:
		return BytesKey(fmt.Sprint(k))
	}
	return key
}

// decodeJSON returns a value without a schema. Integers become int64 if they fit, and all other numbers float64.
func decodeJSON(data []byte) (any, error) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	var value any
	if err := d.Decode(&value); err != nil {
		return nil, &ValueError{Problem: "a value without a schema is not JSON: " + err.Error()}
	}
	if d.More() {
		return nil, &ValueError{Problem: "a value without a schema is more than one JSON value"}
	}
	return convertNumbers(value)
}

// convertNumbers converts each json.Number within a value. It is an error if a number is too large for a float64.
func convertNumbers(value any) (_ any, err error) {
	switch v := value.(type) {
	case json.Number:
		if n, err := strconv.ParseInt(v.String(), 10, 64); err == nil {
			return n, nil
		}
		f, err := v.Float64()
		if err != nil {
			return nil, &ValueError{Problem: fmt.Sprintf("a JSON number too large for 64 bits: %.40s", v)}
		}
		return f, nil

	case []any:
		for i := range v {
			if v[i], err = convertNumbers(v[i]); err != nil {
				return nil, err
			}
		}

	case map[string]any:
		for name := range v {
			if v[name], err = convertNumbers(v[name]); err != nil {
				return nil, err
			}
		}
	}
	return value, nil
}
