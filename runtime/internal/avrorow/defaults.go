package avrorow

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/avro"
)

const (
	maxDefaultsSize = 16 << 20 // of all defaults in a schema
	valueOverhead   = 40       // counted for each value beside its text, so that there are fewer than connectapi.MaxValues
)

// defaultsSize estimates the memory that the defaults of a schema take. A short text can need very much, because the
// default {} of a record stands for the defaults of all its fields.
type defaultsSize int

// add counts a value. It returns an error if the defaults have become too large.
func (d *defaultsSize) add(size int) error {
	if *d += defaultsSize(size + valueOverhead); *d > maxDefaultsSize {
		return fmt.Errorf("the defaults of the schema take more than %d MiB", maxDefaultsSize>>20)
	}
	return nil
}

// defaultBytes returns the bytes of a default, which is a string with one character for each byte.
func defaultBytes(value json.RawMessage) ([]byte, error) {
	var text string
	if err := json.Unmarshal(value, &text); err != nil {
		return nil, err
	}

	decoded := []byte{}
	for _, c := range text {
		if c > 0xff {
			return nil, fmt.Errorf("%q is no byte", c)
		}
		decoded = append(decoded, byte(c))
	}
	return decoded, nil
}

// defaultWriter writes the defaults of a schema as Avro data.
type defaultWriter struct{ size defaultsSize }

func (w *defaultWriter) append(dst []byte, a *avro.Schema, value json.RawMessage, depth int) ([]byte, error) {
	if err := w.size.add(len(value)); err != nil {
		return dst, err
	}
	if depth > connectapi.MaxSchemaDepth {
		return dst, fmt.Errorf("it is nested deeper than %d", connectapi.MaxSchemaDepth)
	}

	if a.Kind == avro.Union {
		for i, branch := range a.Branches {
			if result, err := w.append(connectapi.AppendInt(dst, int64(i)), branch, value, depth+1); err == nil {
				return result, nil
			}
		}
		return dst, fmt.Errorf("%.100s fits no type of its union", value)
	}
	if isNull := string(value) == "null"; isNull != (a.Kind == avro.Null) {
		return dst, fmt.Errorf("%.100s does not fit the type %s", value, a.Kind)
	}

	switch a.Kind {
	case avro.Record:
		return w.appendRecord(dst, a, value, depth+1)
	case avro.Array:
		return w.appendArray(dst, a, value, depth+1)
	case avro.Map:
		return w.appendMap(dst, a, value, depth+1)
	}
	return appendScalarDefault(dst, a, value)
}

func (w *defaultWriter) appendRecord(dst []byte, a *avro.Schema, value []byte, depth int) (_ []byte, err error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(value, &members); err != nil {
		return dst, err
	}

	for _, f := range a.Fields {
		member, ok := members[f.Name]
		if !ok {
			member = f.Default
		}
		if dst, err = w.append(dst, f.Type, member, depth); err != nil {
			return dst, fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	return dst, nil
}

func (w *defaultWriter) appendArray(dst []byte, a *avro.Schema, value []byte, depth int) (_ []byte, err error) {
	var elements []json.RawMessage
	if err := json.Unmarshal(value, &elements); err != nil {
		return dst, err
	}

	if len(elements) > 0 {
		dst = connectapi.AppendBlock(dst, len(elements))
	}
	for _, element := range elements {
		if dst, err = w.append(dst, a.Elem, element, depth); err != nil {
			return dst, err
		}
	}
	return connectapi.AppendEnd(dst), nil
}

func (w *defaultWriter) appendMap(dst []byte, a *avro.Schema, value []byte, depth int) (_ []byte, err error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(value, &members); err != nil {
		return dst, err
	}

	if len(members) > 0 {
		dst = connectapi.AppendBlock(dst, len(members))
	}
	for _, key := range slices.Sorted(maps.Keys(members)) {
		if dst, err = w.append(connectapi.AppendString(dst, key), a.Elem, members[key], depth); err != nil {
			return dst, err
		}
	}
	return connectapi.AppendEnd(dst), nil
}

func appendScalarDefault(dst []byte, a *avro.Schema, value json.RawMessage) ([]byte, error) {
	switch a.Kind {
	case avro.Null:
		return dst, nil

	case avro.Boolean:
		var b bool
		err := json.Unmarshal(value, &b)
		return connectapi.AppendBool(dst, b), err

	case avro.Int, avro.Long:
		n, err := strconv.ParseInt(string(value), 10, 64)
		if err != nil {
			return dst, err
		}
		return appendInteger(dst, a, n)

	case avro.Float, avro.Double:
		n, err := strconv.ParseFloat(string(bytes.Trim(value, `"`)), 64)
		if err != nil {
			return dst, err
		}
		return appendFloat(dst, a, n)

	case avro.Bytes, avro.Fixed:
		content, err := defaultBytes(value)
		if err != nil {
			return dst, err
		}
		return appendContent(dst, a, content)
	}

	var text string
	if err := json.Unmarshal(value, &text); err != nil {
		return dst, err
	}
	return appendContent(dst, a, []byte(text))
}
