package jsonrow

import (
	"cmp"
	"fmt"
	"slices"

	compiler "github.com/santhosh-tekuri/jsonschema/v6"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// object returns a struct. An object without properties of its own is a map.
func (r *schemaReader) object(c conjunction, known keywords) (*connectapi.Builder, error) {
	if known.Type != mapType && slices.ContainsFunc(c.schemas, isStruct) {
		return r.structure(c)
	}

	values, err := r.part(c, func(s *compiler.Schema) *compiler.Schema {
		if len(s.PatternProperties) > 0 {
			return nil
		}
		others, _ := s.AdditionalProperties.(*compiler.Schema)
		return others
	})
	if err != nil {
		return nil, err
	}
	return connectapi.NewMap(connectapi.StringSchema, values), nil
}

// isStruct reports whether a schema lists the members of an object. Converters write an empty list for an empty struct.
func isStruct(s *compiler.Schema) bool {
	if len(s.Properties) > 0 {
		return true
	}
	if len(s.PatternProperties) > 0 {
		return false
	}
	if s.AdditionalProperties == nil {
		return s.Properties != nil
	}
	return s.AdditionalProperties == false
}

// structure returns a struct with a field for each property that is declared, also in an alternative.
func (r *schemaReader) structure(c conjunction) (*connectapi.Builder, error) {
	properties, err := r.declaredProperties(c)
	if err != nil {
		return nil, err
	}

	isRequired := map[string]bool{}
	for _, s := range c.schemas {
		for _, name := range s.Required {
			isRequired[name] = true
		}
	}

	builder := connectapi.NewStruct("")
	defer r.pending.Restore(r.pending)
	for _, p := range properties {
		field, err := r.schema(p.combined())
		if err == nil {
			err = r.pending.Add(field)
		}
		if err != nil {
			return nil, fmt.Errorf("property %.100s: %w", p.name, err)
		}

		// Converters require no properties. They allow null for those that are optional.
		isFromConverter := len(p.certain) > 0 && r.known[p.certain[0]].Index != nil
		rules := jsonvalue.Property{IsRequired: isRequired[p.name], RefusesNull: !field.Optional()}
		if !rules.IsRequired && !isFromConverter {
			field = field.AsOptional()
		}
		r.properties[field] = rules
		builder.Field(p.name, field)
	}
	return builder, nil
}

type property struct {
	declarations
	name string
}

// declaredProperties returns the properties of an object in the order of the fields.
func (r *schemaReader) declaredProperties(c conjunction) ([]*property, error) {
	all, err := r.withPossible(c)
	if err != nil {
		return nil, err
	}

	var properties []*property
	byName := map[string]*property{}
	for i, s := range all {
		if err := r.timer.Check(); err != nil {
			return nil, err
		}
		names, err := r.propertyNames(s)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			p := byName[name]
			if p == nil {
				p = &property{name: name}
				byName[name] = p
				properties = append(properties, p)
			}
			if i < len(c.schemas) {
				p.certain = append(p.certain, s.Properties[name])
			} else {
				p.possible = append(p.possible, s.Properties[name])
			}
		}
	}
	return properties, nil
}

// propertyNames returns the properties of one schema in the order that their keywords say, or else in that of the text.
func (r *schemaReader) propertyNames(s *compiler.Schema) ([]string, error) {
	if len(s.Properties) == 0 {
		return nil, nil
	}
	var parser jsonvalue.Parser
	members, err := parser.Members(r.known[s].Properties)
	if err != nil {
		return nil, err
	}

	var names []string
	positions := map[string]int{}
	for i, member := range members {
		declared := s.Properties[member.Name]
		if _, isRepeated := positions[member.Name]; isRepeated || declared == nil || isFalse(declared) {
			continue
		}
		if err := r.readKeywords(declared); err != nil {
			return nil, fmt.Errorf("property %.100s: %w", member.Name, err)
		}
		names = append(names, member.Name)
		positions[member.Name] = *cmp.Or(r.known[declared].Index, &i)
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(positions[a], positions[b]) })
	return names, nil
}
