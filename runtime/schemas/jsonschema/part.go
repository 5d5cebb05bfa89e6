package jsonschema

import (
	"slices"

	compiler "github.com/santhosh-tekuri/jsonschema/v6"
)

// part is a schema, or one of the conditions in it. A JSON Schema can have several at once, such as a type, an enum and
// "anyOf", and all of them must hold. They are compared one by one.
type part struct {
	schema    *compiler.Schema
	condition condition
}

// condition is a kind of condition in a schema.
type condition string

const (
	wholeSchema condition = "" // all conditions of the schema

	anything condition = "anything" // a schema without any condition
	nothing  condition = "nothing"  // the schema false

	// A type together with the keywords that belong to it.
	isNull    condition = "null"
	isBoolean condition = "boolean"
	isNumber  condition = "number"
	isInteger condition = "integer"
	isString  condition = "string"
	isArray   condition = "array"
	isObject  condition = "object"

	isEnum  condition = "enum" // also "const"
	isNot   condition = "not"
	hasIf   condition = "if"
	isAnyOf condition = "anyOf"
	isOneOf condition = "oneOf"
	isAllOf condition = "allOf"

	hasAnyType       condition = "types" // one of several types
	hasAllConditions condition = "all"   // the conditions of the schema, if there are several
)

func whole(s *compiler.Schema) part { return part{schema: s} }

// maxReferences limits how far a chain of "$ref" is followed.
const maxReferences = 100

// simplified follows the references of a whole schema and classifies it: as anything, nothing, its only condition, or
// hasAllConditions. It returns other parts unchanged.
func (c comparison) simplified(p part) part {
	if p.condition != wholeSchema {
		return p
	}

	s := p.schema
	for range maxReferences {
		if s.Ref == nil || !c.Spend(1) || len(conditionsOf(s)) > 0 {
			break
		}
		s = s.Ref
	}

	if s.Bool != nil {
		if *s.Bool {
			return part{s, anything}
		}
		return part{s, nothing}
	}

	conditions := conditionsOf(s)
	if s.Ref != nil { // newer drafts allow other conditions beside a reference
		return part{s, hasAllConditions}
	}
	switch len(conditions) {
	case 0:
		return part{s, anything}
	case 1:
		return part{s, conditions[0]}
	}
	return part{s, hasAllConditions}
}

// conditionsOf returns the conditions of a schema, without its reference.
func conditionsOf(s *compiler.Schema) []condition {
	var found []condition
	add := func(isPresent bool, c condition) {
		if isPresent {
			found = append(found, c)
		}
	}

	add(len(s.AllOf) > 0, isAllOf)
	add(len(s.AnyOf) > 0, isAnyOf)
	add(len(s.OneOf) > 0, isOneOf)
	add(s.Enum != nil || s.Const != nil, isEnum)
	add(s.Not != nil, isNot)
	add(s.If != nil, hasIf)

	if s.Types == nil {
		implied := impliedType(s)
		add(implied != "", implied)
		return found
	}
	types := s.Types.ToStrings()
	if len(types) == 1 {
		return append(found, condition(types[0]))
	}
	return append(found, hasAnyType)
}

// impliedType returns the type to which the keywords of a schema without a type belong.
func impliedType(s *compiler.Schema) condition {
	tupleOrItems := s.Items != nil || s.AdditionalItems != nil || s.PrefixItems != nil || s.Items2020 != nil
	dependencies := s.Dependencies != nil || s.DependentRequired != nil || s.DependentSchemas != nil
	properties := s.Properties != nil || s.PatternProperties != nil || s.AdditionalProperties != nil
	bounds := s.Minimum != nil || s.Maximum != nil || s.ExclusiveMinimum != nil || s.ExclusiveMaximum != nil

	switch {
	case tupleOrItems || s.MinItems != nil || s.MaxItems != nil || s.UniqueItems || s.Contains != nil:
		return isArray
	case properties || dependencies || s.MinProperties != nil || s.MaxProperties != nil || s.Required != nil ||
		s.PropertyNames != nil:
		return isObject
	case bounds || s.MultipleOf != nil:
		return isNumber
	case s.MinLength != nil || s.MaxLength != nil || s.Pattern != nil:
		return isString
	}
	return ""
}

// combination returns the parts of which a part is a combination, and which of them must hold. It returns no parts for
// everything else.
func (p part) combination() (criterion condition, parts []part) {
	switch p.condition {
	case isAllOf:
		return isAllOf, wholes(p.schema.AllOf)
	case isAnyOf:
		return isAnyOf, wholes(p.schema.AnyOf)
	case isOneOf:
		return isOneOf, wholes(p.schema.OneOf)

	case hasAnyType:
		for _, name := range p.schema.Types.ToStrings() {
			parts = append(parts, part{p.schema, condition(name)})
		}
		return isAnyOf, parts

	case hasAllConditions:
		for _, c := range conditionsOf(p.schema) {
			parts = append(parts, part{p.schema, c})
		}
		if p.schema.Ref != nil {
			parts = append(parts, whole(p.schema.Ref))
		}
		return isAllOf, parts
	}
	return "", nil
}

func wholes(list []*compiler.Schema) []part {
	parts := make([]part, len(list))
	for i, s := range list {
		parts[i] = whole(s)
	}
	return parts
}

// sameKind reports whether two parts have the same kind of condition, so that they can be compared. Integers are numbers.
func sameKind(a, b part) bool {
	kind := func(p part) condition {
		if p.condition == isInteger {
			return isNumber
		}
		return p.condition
	}
	return kind(a) == kind(b)
}

// connectType is the keyword "connect.type", by which Kafka Connect's converters say which of their types a schema stands
// for. It does not restrict the data.
type connectType string

// Validate implements [compiler.SchemaExt].
func (connectType) Validate(*compiler.ValidatorContext, any) {}

var connectVocabulary = &compiler.Vocabulary{
	URL: "registry:///connect",
	Compile: func(_ *compiler.CompilerContext, members map[string]any) (compiler.SchemaExt, error) {
		if name, ok := members["connect.type"].(string); ok {
			return connectType(name), nil
		}
		return nil, nil
	},
}

// isConnectBytes reports whether a schema stands for bytes of Kafka Connect, which include decimals.
func isConnectBytes(s *compiler.Schema) bool {
	return slices.Contains(s.Extensions, compiler.SchemaExt(connectType("bytes")))
}

// hasDefault reports whether a schema, or one that it refers to, has a default.
func (c comparison) hasDefault(s *compiler.Schema) bool {
	for range maxReferences {
		if s.Default != nil || s.Ref == nil || !c.Spend(1) {
			break
		}
		s = s.Ref
	}
	return s.Default != nil
}
