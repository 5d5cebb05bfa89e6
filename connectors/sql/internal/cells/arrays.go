package cells

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

const (
	// maxKeptElement bounds the memory that an encoder keeps for the elements of arrays.
	maxKeptElement = 256

	// maxDimensions is the limit of PostgreSQL's arrays.
	maxDimensions = 6
)

// appendArray appends an array as PostgreSQL reads it.
func (e *Encoder) appendArray(dst []byte, v connectapi.Value) (_ []byte, err error) {
	in, schema := v.Reader(), v.Schema()

	dst = append(dst, '{')
	for count := in.Block(schema); count > 0; count = in.Block(schema) {
		for range count {
			if dst, err = e.appendElement(dst, in.Value(schema.Elem())); err != nil {
				return nil, err
			}
		}
	}
	return append(bytes.TrimSuffix(dst, e.delimiter()), '}'), in.Err()
}

// appendElement appends an element of an array, and a delimiter.
func (e *Encoder) appendElement(dst []byte, element connectapi.Value) (_ []byte, err error) {
	if element.IsNull() {
		return append(append(dst, "NULL"...), e.delimiter()...), nil
	}
	if e.cell, err = e.element.Append(e.cell[:0], element); err != nil {
		return nil, err
	}

	switch e.element.column.Kind {
	case table.Array:
		dst = append(dst, e.cell...)
	case table.Bytes:
		dst = appendQuoted(dst, hex.AppendEncode([]byte(`\x`), e.cell))
	default:
		dst = appendQuoted(dst, e.cell)
	}
	if cap(e.cell) > maxKeptElement {
		e.cell = nil
	}
	if len(dst) >= table.MaxJSONBytes {
		return nil, fmt.Errorf("its text has more than %d MiB", table.MaxJSONBytes>>20)
	}
	return append(dst, e.delimiter()...), nil
}

var comma, semicolon = []byte(","), []byte(";")

// delimiter returns what stands between the elements of an array.
func (e *Encoder) delimiter() []byte {
	if e.column.Type == "box[]" {
		return semicolon
	}
	return comma
}

// appendHstore appends a map as PostgreSQL's extension hstore reads it.
func appendHstore(dst []byte, v connectapi.Value) ([]byte, error) {
	in, schema, start := v.Reader(), v.Schema(), len(dst)
	for count := in.Block(schema); count > 0; count = in.Block(schema) {
		for range count {
			key, value := in.Value(schema.Keys()), in.Value(schema.Elem())
			keyText, keyErr := key.AppendText(nil)
			valueText, valueErr := value.AppendText(nil)
			if err := cmp.Or(keyErr, valueErr); err != nil {
				return nil, err
			}

			if len(dst) > start {
				dst = append(dst, ',')
			}
			if dst = append(appendQuoted(dst, keyText), "=>"...); value.IsNull() {
				dst = append(dst, "NULL"...)
			} else {
				dst = appendQuoted(dst, valueText)
			}
		}
	}
	return dst, in.Err()
}

func (c *Column) isHstore() bool { return c.Type == "hstore" || strings.HasSuffix(c.Type, ".hstore") }

// appendHstoreOfJSON is like appendHstore for an object of JSON whose values are strings or null.
func appendHstoreOfJSON(dst, text []byte) ([]byte, error) {
	var pairs map[string]*string
	if err := json.Unmarshal(text, &pairs); err != nil {
		return nil, err
	}

	start := len(dst)
	for key, value := range pairs {
		if len(dst) > start {
			dst = append(dst, ',')
		}
		if dst = append(appendQuoted(dst, []byte(key)), "=>"...); value == nil {
			dst = append(dst, "NULL"...)
		} else {
			dst = appendQuoted(dst, []byte(*value))
		}
	}
	return dst, nil
}

// appendQuoted appends an element of an array or of an hstore.
func appendQuoted(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, b := range text {
		if b == '"' || b == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, b)
	}
	return append(dst, '"')
}

// appendJSONArray appends a JSON array as PostgreSQL reads an array. Each element may have another type.
func (e *Encoder) appendJSONArray(dst, text []byte, dimension int) ([]byte, error) {
	if dimension > maxDimensions {
		return nil, fmt.Errorf("it has more than %d dimensions; give the column the type JSONB", maxDimensions)
	}
	var elements []json.RawMessage
	err := json.Unmarshal(text, &elements)
	if err != nil {
		return nil, err
	}

	dst = append(dst, '{')
	for _, element := range elements {
		switch v, _ := table.WithSchema(connectapi.NewValue(nil, element)); { // it is valid
		case element[0] == '[':
			dst, err = e.appendJSONArray(dst, element, dimension+1)
			dst = append(dst, e.delimiter()...)
		case v.IsNull():
			dst, err = e.appendElement(dst, v)
		default:
			if e.column.HasRawCells {
				v = exportedElement(e.element.column, element, v)
			}
			e.element.field = NewField(e.field.Name, v.Schema())
			dst, err = e.appendElement(dst, v)
		}
		if err != nil {
			return nil, err
		}
	}
	return append(bytes.TrimSuffix(dst, e.delimiter()), '}'), nil
}
