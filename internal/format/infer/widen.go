package infer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxColumns bounds a Shape. Objects that are used as maps would otherwise add columns without end.
const maxColumns = 1000

// Shape is the type that several JSON values have together: it has the members of all of them. The zero value is the
// shape of no values.
type Shape struct {
	shape  *shape
	schema *connectapi.Schema
}

// Widen is like Convert for a value without a schema, but the value gets the schema of a shape that also holds the
// values of a known shape. Widen returns that shape, too. It has the same schema as the known one if the value adds
// nothing to it.
//
// It is an error if the value does not fit the known shape, for example because a member has another type.
func (c *Converter) Widen(known Shape, v connectapi.Value) (connectapi.Value, Shape, error) {
	decoder := json.NewDecoder(bytes.NewReader(v.Encoded()))
	decoder.UseNumber()
	var decoded any
	if err := decoder.Decode(&decoded); err != nil {
		return connectapi.Value{}, Shape{}, fmt.Errorf("reading a value without a schema as JSON: %w", err)
	}

	wider, err := c.widenShape(known, decoded)
	if err != nil || wider.shape == nil || decoded == nil {
		return connectapi.Value{}, wider, err
	}

	if text, isText := decoded.(string); isText { // a whole string has no length before it
		return connectapi.NewValue(wider.schema, append([]byte{}, text...)), wider, nil
	}
	if c.encoded, err = wider.shape.append(c.encoded[:0], decoded); err != nil {
		return connectapi.Value{}, Shape{}, err
	}
	return connectapi.NewValue(wider.schema, c.encoded), wider, nil
}

func (c *Converter) widenShape(known Shape, decoded any) (Shape, error) {
	own, err := c.shapeOf(decoded, 0)
	if err != nil {
		return Shape{}, err
	}
	if own == nil && known.shape != nil && !known.shape.holdsEmpty(decoded) {
		return Shape{}, errors.New("the value is empty, and earlier values have another type")
	}

	merged, err := merge(known.shape, own)
	if err != nil {
		return Shape{}, err
	}
	if merged.equals(known.shape) {
		return known, nil
	}
	if merged.columns() > maxColumns {
		return Shape{}, fmt.Errorf("the value has more than %d members, and each would be a column. "+
			"Give the records a schema with a map", maxColumns)
	}

	schema, err := c.schemaOf(merged)
	return Shape{merged, schema}, err
}

// holdsEmpty reports whether the shape is that of a value which says nothing more than that it is an array or an object.
func (s *shape) holdsEmpty(value any) bool {
	switch value.(type) {
	case []any:
		return s.typ == connectapi.TypeArray
	case map[string]any:
		return s.typ == connectapi.TypeStruct
	}
	return true
}

// columns returns the number of members that are neither arrays nor objects, at any depth.
func (s *shape) columns() int {
	if s.element != nil {
		return s.element.columns()
	}

	count := 0
	for _, m := range s.members {
		count += m.shape.columns()
	}
	return max(count, 1)
}
