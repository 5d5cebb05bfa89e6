package jsonrow

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	compiler "github.com/santhosh-tekuri/jsonschema/v6"
)

// conjunction has the schemas that hold for a value at once: a schema, and those in its "$ref" and "allOf".
type conjunction struct {
	schemas []*compiler.Schema
	choices []choice // of these schemas, as far as no alternative was chosen yet
	added   map[*compiler.Schema]bool
}

// choice is a "oneOf", which is exclusive, or an "anyOf".
type choice struct {
	alternatives []*compiler.Schema
	isExclusive  bool
}

// add adds a schema to a conjunction, after those that hold with it.
func (r *schemaReader) add(c *conjunction, s *compiler.Schema) error {
	if r.count++; r.count > maxSchemaSize {
		return fmt.Errorf("it consists of more than %d schemas", maxSchemaSize)
	}
	if err := r.timer.Check(); err != nil {
		return err
	}
	if c.added[s] {
		return nil
	}
	if c.added == nil {
		c.added = map[*compiler.Schema]bool{}
	}
	c.added[s] = true

	for _, part := range certainParts(s) {
		if err := r.add(c, part); err != nil {
			return err
		}
	}

	c.schemas = append(c.schemas, s)
	if len(s.OneOf) > 0 {
		c.choices = append(c.choices, choice{alternatives: s.OneOf, isExclusive: true})
	}
	if len(s.AnyOf) > 0 {
		c.choices = append(c.choices, choice{alternatives: s.AnyOf})
	}
	return r.readKeywords(s)
}

// certainParts returns the schemas that hold whenever s does.
func certainParts(s *compiler.Schema) []*compiler.Schema {
	parts := []*compiler.Schema{s.Ref, s.RecursiveRef}
	if s.DynamicRef != nil {
		parts = append(parts, s.DynamicRef.Ref)
	}
	return append(withoutNil(parts), s.AllOf...)
}

// conditionalParts returns the schemas in s that hold under a condition.
func conditionalParts(s *compiler.Schema) []*compiler.Schema {
	parts := []*compiler.Schema{s.Then, s.Else}
	for _, name := range slices.Sorted(maps.Keys(s.DependentSchemas)) {
		parts = append(parts, s.DependentSchemas[name])
	}
	for _, name := range slices.Sorted(maps.Keys(s.Dependencies)) {
		part, _ := s.Dependencies[name].(*compiler.Schema)
		parts = append(parts, part)
	}
	return withoutNil(parts)
}

func withoutNil(list []*compiler.Schema) []*compiler.Schema {
	return slices.DeleteFunc(list, func(s *compiler.Schema) bool { return s == nil })
}

// withPossible returns the schemas of a conjunction, followed by those that hold only for some of its values.
func (r *schemaReader) withPossible(c conjunction) ([]*compiler.Schema, error) {
	all := conjunction{slices.Clone(c.schemas), slices.Clone(c.choices), maps.Clone(c.added)}
	for i := 0; i < len(all.schemas); i++ { // the list grows
		parts := conditionalParts(all.schemas[i])
		for _, open := range all.choices {
			parts = append(parts, open.alternatives...)
		}
		all.choices = nil

		for _, part := range parts {
			if err := r.add(&all, part); err != nil {
				return nil, err
			}
		}
	}
	return all.schemas, nil
}

// isUnion reports whether the type of a value depends on a choice. Beside properties, alternatives only add fields.
// Beside a scalar type, they only limit its values.
func (c conjunction) isUnion() bool {
	hasProperties := slices.ContainsFunc(c.schemas, func(s *compiler.Schema) bool { return len(s.Properties) > 0 })
	if len(c.choices) == 0 || hasProperties {
		return false
	}
	types := c.valueTypes()
	return len(types) != 1 || types[0] == "object" || types[0] == "array"
}

// isOptional reports whether the schemas name null as a value.
func (c conjunction) isOptional() bool {
	if types, isLimited := c.types(); isLimited {
		return slices.Contains(types, "null")
	}
	return len(c.choices) > 0 && slices.ContainsFunc(c.choices[0].alternatives, func(s *compiler.Schema) bool {
		return s.Types != nil && slices.Contains(s.Types.ToStrings(), "null")
	})
}

// types returns the types that all schemas allow. isLimited is false if none of them says anything about types.
func (c conjunction) types() (types []string, isLimited bool) {
	for _, s := range c.schemas {
		switch {
		case isFalse(s):
			return nil, true
		case s.Types == nil:
		case isLimited:
			types = commonTypes(types, s.Types.ToStrings())
		default:
			types, isLimited = s.Types.ToStrings(), true
		}
	}
	if isLimited {
		return types, true
	}

	for _, value := range c.values() {
		if name := typeOf(value); !slices.Contains(types, name) {
			types = append(types, name)
		}
	}
	return types, types != nil
}

// commonTypes returns the types that are in both lists. Integers are numbers.
func commonTypes(a, b []string) []string {
	allows := func(types []string, name string) bool {
		return slices.Contains(types, name) || name == "integer" && slices.Contains(types, "number")
	}

	var common []string
	for _, name := range slices.Concat(a, b) {
		if allows(a, name) && allows(b, name) && !slices.Contains(common, name) {
			common = append(common, name)
		}
	}
	return common
}

// valueTypes returns the types other than null. A schema that has properties but no type is taken for an object.
func (c conjunction) valueTypes() []string {
	types, isLimited := c.types()
	if !isLimited && slices.ContainsFunc(c.schemas, func(s *compiler.Schema) bool { return s.Properties != nil }) {
		return []string{"object"}
	}
	return slices.DeleteFunc(types, func(name string) bool { return name == "null" })
}

// values returns the values of a "const" or of the shortest "enum". It returns nil if there is neither.
func (c conjunction) values() (values []any) {
	for _, s := range c.schemas {
		if s.Const != nil {
			return []any{*s.Const}
		}
		if s.Enum != nil && (values == nil || len(s.Enum.Values) < len(values)) {
			values = s.Enum.Values
		}
	}
	return values
}

func typeOf(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case bool:
		return "boolean"
	case string:
		return "string"
	case json.Number:
		if _, err := v.Int64(); err == nil {
			return "integer"
		}
		return "number"
	case []any:
		return "array"
	}
	return "object"
}

func isFalse(s *compiler.Schema) bool { return s.Bool != nil && !*s.Bool }

// declarations has the schemas of a property or of elements. The possible ones hold only for some values.
type declarations struct{ certain, possible []*compiler.Schema }

// combined returns one schema for all declarations. The certain ones decide the type, if there are any.
func (d declarations) combined() *compiler.Schema {
	switch {
	case len(d.possible) == 0:
		return allOf(d.certain)
	case len(d.certain) == 0:
		return &compiler.Schema{AnyOf: d.possible}
	}
	return &compiler.Schema{AllOf: d.certain, Then: &compiler.Schema{AnyOf: d.possible}}
}

func allOf(parts []*compiler.Schema) *compiler.Schema {
	if len(parts) == 1 {
		return parts[0]
	}
	return &compiler.Schema{AllOf: parts}
}
