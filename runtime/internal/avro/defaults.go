package avro

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
)

// Validate returns an error if the default of a field does not fit its type. Avro's Java library refuses such schemas
// today, but did not always do so.
func (s *Schema) Validate() error {
	return s.validate(map[*Schema]bool{})
}

func (s *Schema) validate(seen map[*Schema]bool) error {
	if seen[s] {
		return nil
	}
	seen[s] = true

	for _, f := range s.Fields {
		if err := f.checkDefault(); err != nil {
			return fmt.Errorf("the default of field %s of %s %w", f.Name, s.Name, err)
		}
		if err := f.Type.validate(seen); err != nil {
			return err
		}
	}

	for _, branch := range s.Branches {
		if err := branch.validate(seen); err != nil {
			return err
		}
	}
	if s.Elem != nil {
		return s.Elem.validate(seen)
	}
	return nil
}

// maxDefaultSize bounds the text of a default, and so the time that it takes to check it.
const maxDefaultSize = 64 << 10

func (f *Field) checkDefault() error {
	if f.Default == nil {
		return nil
	}
	if len(f.Default) > maxDefaultSize {
		return fmt.Errorf("is longer than %d KiB", maxDefaultSize>>10)
	}

	var value any
	decoder := json.NewDecoder(bytes.NewReader(f.Default))
	decoder.UseNumber()
	switch {
	case decoder.Decode(&value) == nil && f.Type.acceptsDefault(value):
		return nil
	case f.Type.Kind == Union:
		return fmt.Errorf("does not fit the first type of its union: %.100s", f.Default)
	default:
		return fmt.Errorf("does not fit its type: %.100s", f.Default)
	}
}

// acceptsDefault reports whether a decoded JSON value can be a default for the schema.
func (s *Schema) acceptsDefault(value any) bool {
	number, isNumber := value.(json.Number)
	text, isText := value.(string)

	switch s.Kind {
	case Null:
		return value == nil
	case Boolean:
		_, ok := value.(bool)
		return ok
	case Int:
		_, err := strconv.ParseInt(number.String(), 10, 32)
		return err == nil
	case Long:
		_, err := number.Int64()
		return err == nil
	case Float, Double:
		_, err := strconv.ParseFloat(text, 64) // NaN and the infinities are strings
		return isNumber || err == nil
	case String, Bytes, Enum, Fixed:
		return isText
	case Union: // libraries before Avro 1.12 can't read a default of another branch
		return len(s.Branches) > 0 && s.Branches[0].acceptsDefault(value)
	case Array:
		elements, ok := value.([]any)
		return ok && s.Elem.acceptsDefaults(slices.Values(elements))
	case Map:
		members, ok := value.(map[string]any)
		return ok && s.Elem.acceptsDefaults(maps.Values(members))
	default:
		members, ok := value.(map[string]any)
		return ok && s.acceptsMembers(members)
	}
}

func (s *Schema) acceptsDefaults(values iter.Seq[any]) bool {
	for value := range values {
		if !s.acceptsDefault(value) {
			return false
		}
	}
	return true
}

// acceptsMembers reports whether an object can be a default for a record. It may leave out fields that have a default
// of their own, which validate checks. The work depends on the object alone: a default can have thousands of empty
// objects for a record with thousands of fields.
func (s *Schema) acceptsMembers(members map[string]any) bool {
	missing := s.requiredFields
	for name, member := range members {
		f := s.fieldsByName[name]
		if f == nil {
			continue
		}
		if !f.Type.acceptsDefault(member) {
			return false
		}
		if f.Default == nil {
			missing--
		}
	}
	return missing == 0
}
