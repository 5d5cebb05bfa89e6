package jsonschema

import (
	"maps"
	"slices"
	"strconv"

	compiler "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/penstockio/penstock/runtime/schemas"
)

// What objects and arrays may contain beyond the properties and items that a schema names is their content model: it is
// open if everything is allowed, closed if nothing is, and partly open if it must fit a schema.

func (c comparison) compareObjects(reader, writer *compiler.Schema, path string) {
	if !c.SpendOn(reader.Required...) || !c.SpendOn(writer.Required...) {
		return
	}
	c.compareRequired(reader, writer, path)

	names := slices.Sorted(maps.Keys(reader.Properties))
	for _, name := range slices.Sorted(maps.Keys(writer.Properties)) {
		if reader.Properties[name] == nil {
			names = append(names, name)
		}
	}

	required := schemas.SetOf(reader.Required)
	for _, name := range names {
		if !c.SpendOn(path, name) {
			return
		}

		propertyPath := path + "/properties/" + name
		readerProperty, writerProperty := reader.Properties[name], writer.Properties[name]
		switch {
		case readerProperty == nil:
			c.compareRemovedProperty(reader, writerProperty, name, propertyPath)
		case writerProperty == nil:
			c.compareAddedProperty(addedProperty{name, readerProperty, required[name]}, writer, propertyPath)
		default:
			c.Compare(whole(readerProperty), whole(writerProperty), propertyPath)
		}
	}

	c.compareDependencies(reader, writer, path+"/dependencies")
	c.compareRest("ADDITIONAL_PROPERTIES", path+"/additionalProperties",
		reader.AdditionalProperties, writer.AdditionalProperties)
	c.compareRest("UNEVALUATED_PROPERTIES", path+"/unevaluatedProperties",
		restOf(reader.UnevaluatedProperties), restOf(writer.UnevaluatedProperties))
	c.compareMax("MAX_PROPERTIES", path+"/maxProperties", toRat(reader.MaxProperties), toRat(writer.MaxProperties))
	c.compareMin("MIN_PROPERTIES", path+"/minProperties", toRat(reader.MinProperties), toRat(writer.MinProperties))
}

// restOf converts the schema for unnamed properties or items to the form that compareRest takes: nil or true if all
// are allowed, false if none is, and otherwise the schema.
func restOf(s *compiler.Schema) any {
	switch {
	case s == nil:
		return nil
	case s.Bool != nil:
		return *s.Bool
	}
	return s
}

func (c comparison) compareRequired(reader, writer *compiler.Schema, path string) {
	wasRequired := schemas.SetOf(writer.Required)
	for _, name := range reader.Required {
		property := reader.Properties[name]
		isNewlyRequired := property != nil && writer.Properties[name] != nil && !wasRequired[name]
		if isNewlyRequired && !c.hasDefault(property) {
			c.reportAdded("REQUIRED_ATTRIBUTE", path+"/required/"+name)
		}
	}
}

// compareRemovedProperty compares a property that only the writer names.
func (c comparison) compareRemovedProperty(reader, written *compiler.Schema, name, path string) {
	rest, isOpen := c.restFor(reader, name)
	switch {
	case isOpen:
	case rest != nil:
		if !c.CanRead(whole(rest), whole(written)) {
			c.Add("PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path,
				"A property or item is missing in the {reader} schema but present at path '%s' in the {writer} "+
					"schema and is not covered by its partially open content model",
				"#"+path)
		}
	case c.simplified(whole(written)).condition != nothing:
		c.Add("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", path,
			"The {reader} schema has a closed content model and is missing a property or item present at path '%s' "+
				"in the {writer} schema",
			"#"+path)
	}
}

// addedProperty is a property that only the reader names.
type addedProperty struct {
	name       string
	schema     *compiler.Schema
	isRequired bool
}

// compareAddedProperty compares a property that only the reader names. If the writer allowed any property, old data may
// have this one with another type.
func (c comparison) compareAddedProperty(added addedProperty, writer *compiler.Schema, path string) {
	rest, isOpen := c.restFor(writer, added.name)
	if isOpen {
		if c.simplified(whole(added.schema)).condition == anything {
			return
		}

		kind := "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
		if added.isRequired {
			kind = "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
		}
		c.Add(kind, path,
			"The {reader} schema has an open content model and has a property or item at path '%s' which is missing "+
				"in the {writer} schema",
			"#"+path)
		return
	}

	if rest != nil && !c.CanRead(whole(added.schema), whole(rest)) {
		c.Add("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path,
			"The {reader} schema has a property or item at path '%s' which is missing in the {writer} schema and is "+
				"not covered by its partially open content model",
			"#"+path)
	}
	if added.isRequired && !c.hasDefault(added.schema) {
		c.Add("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", path,
			"The {reader} schema has an unopen content model and has a required property at path '%s' which is "+
				"missing in the {writer} schema",
			"#"+path)
	}
}

// restFor returns the schema for a property that an object's schema does not name. It returns nil if every property is
// allowed (isOpen), or none.
func (c comparison) restFor(s *compiler.Schema, name string) (rest *compiler.Schema, isOpen bool) {
	first := "" // of several patterns that match, the first by its text counts, so that the answer is always the same
	for pattern, schema := range s.PatternProperties {
		if !c.Spend(matchWork(pattern, name)) {
			break
		}
		if pattern.MatchString(name) && (rest == nil || pattern.String() < first) {
			first, rest = pattern.String(), schema
		}
	}
	if rest != nil {
		return rest, false
	}

	others := s.AdditionalProperties
	if others == nil {
		others = restOf(s.UnevaluatedProperties)
	}
	switch additional := others.(type) {
	case *compiler.Schema:
		return additional, false
	case bool:
		return nil, additional && len(s.PatternProperties) == 0
	}
	return nil, len(s.PatternProperties) == 0
}

// compareRest compares what is allowed beyond the properties or items that the schemas name: nil or true, false, or a
// schema.
func (c comparison) compareRest(kind, path string, reader, writer any) {
	readerSchema, _ := reader.(*compiler.Schema)
	writerSchema, _ := writer.(*compiler.Schema)
	switch {
	case writer == false:
	case reader == false:
		c.Add(kind+"_REMOVED", path,
			"The {reader} schema allows nothing at path '%s', and the {writer} schema does", "#"+path)
	case readerSchema == nil:
	case writerSchema == nil:
		c.Add(kind+"_NARROWED", path, "The {reader} schema allows less at path '%s' than the {writer} schema", "#"+path)
	default:
		c.Compare(whole(readerSchema), whole(writerSchema), path)
	}
}

// compareDependencies compares what the presence of a property demands.
func (c comparison) compareDependencies(reader, writer *compiler.Schema, path string) {
	readerNames, readerSchemas := c.dependencies(reader)
	writerNames, writerSchemas := c.dependencies(writer)
	for _, name := range slices.Sorted(maps.Keys(readerNames)) {
		wanted, ok := writerNames[name]
		if !c.SpendOn(path, name) || !c.SpendOn(wanted...) || !c.SpendOn(readerNames[name]...) {
			return
		}
		if !ok {
			c.reportAdded("DEPENDENCY_ARRAY", path+"/"+name)
			continue
		}

		isWanted := schemas.SetOf(wanted)
		if slices.ContainsFunc(readerNames[name], func(other string) bool { return !isWanted[other] }) {
			c.reportChanged("DEPENDENCY_ARRAY", path+"/"+name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(readerSchemas)) {
		if !c.SpendOn(path, name) {
			return
		}
		c.compareOptional("DEPENDENCY_SCHEMA", path+"/"+name, readerSchemas[name], writerSchemas[name])
	}
}

// dependencies returns which properties, and which schemas, the presence of a property demands. Older drafts have one
// keyword for both.
func (c comparison) dependencies(
	s *compiler.Schema,
) (names map[string][]string, subschemas map[string]*compiler.Schema) {
	names, subschemas = maps.Clone(s.DependentRequired), maps.Clone(s.DependentSchemas)
	if names == nil {
		names = map[string][]string{}
	}
	if subschemas == nil {
		subschemas = map[string]*compiler.Schema{}
	}

	c.Spend(len(names) + len(subschemas))
	for name, dependency := range s.Dependencies {
		c.SpendOn(name)
		switch d := dependency.(type) {
		case []string:
			names[name] = d
		case *compiler.Schema:
			subschemas[name] = d
		}
	}
	return names, subschemas
}

func (c comparison) compareArrays(reader, writer *compiler.Schema, path string) {
	readerItems, writerItems := itemsOf(reader), itemsOf(writer)
	c.compareOptional("ITEMS", path+"/items", readerItems.all, writerItems.all)
	c.compareTuples(readerItems, writerItems, path+"/items")
	c.compareRest("ADDITIONAL_ITEMS", path+"/additionalItems", readerItems.rest, writerItems.rest)

	c.compareMax("MAX_ITEMS", path+"/maxItems", toRat(reader.MaxItems), toRat(writer.MaxItems))
	c.compareMin("MIN_ITEMS", path+"/minItems", toRat(reader.MinItems), toRat(writer.MinItems))
	c.compareMax("MAX_CONTAINS", path+"/maxContains", toRat(reader.MaxContains), toRat(writer.MaxContains))
	c.compareMin("MIN_CONTAINS", path+"/minContains", toRat(reader.MinContains), toRat(writer.MinContains))
	if reader.UniqueItems && !writer.UniqueItems {
		c.reportAdded("UNIQUE_ITEMS", path+"/uniqueItems")
	}
}

// items are the schemas for the items of an array: one for all, or one for each of the first and another one for the
// rest.
type items struct {
	all   *compiler.Schema
	first []*compiler.Schema
	rest  any // see restOf
}

func itemsOf(s *compiler.Schema) items {
	result := items{first: s.PrefixItems, rest: restOf(s.Items2020)}
	switch old := s.Items.(type) {
	case *compiler.Schema:
		return items{all: old}
	case []*compiler.Schema:
		result = items{first: old, rest: s.AdditionalItems}
	}

	if len(result.first) == 0 {
		return items{all: s.Items2020, rest: restOf(s.UnevaluatedItems)}
	}
	if result.rest == nil {
		result.rest = restOf(s.UnevaluatedItems)
	}
	return result
}

func (c comparison) compareTuples(reader, writer items, path string) {
	for i := range max(len(reader.first), len(writer.first)) {
		if !c.SpendOn(path) {
			return
		}

		itemPath := path + "/" + strconv.Itoa(i)
		switch {
		case i < len(reader.first) && i < len(writer.first):
			c.Compare(whole(reader.first[i]), whole(writer.first[i]), itemPath)

		case i < len(writer.first): // only the writer names the item
			if !c.canReadRest(reader.rest, writer.first[i]) {
				c.Add("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", itemPath,
					"The {reader} schema has a closed content model and is missing a property or item present at "+
						"path '%s' in the {writer} schema",
					"#"+itemPath)
			}

		case !c.canReadFromRest(reader.first[i], writer.rest): // only the reader names the item
			c.Add("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", itemPath,
				"The {reader} schema has an open content model and has a property or item at path '%s' which is "+
					"missing in the {writer} schema",
				"#"+itemPath)
		}
	}
}

// canReadRest reports whether the reader's rule for additional items accepts an item that the writer names.
func (c comparison) canReadRest(rest any, written *compiler.Schema) bool {
	if schema, ok := rest.(*compiler.Schema); ok {
		return c.CanRead(whole(schema), whole(written))
	}
	return rest != false || c.simplified(whole(written)).condition == nothing
}

// canReadFromRest reports whether an item that the reader names accepts all additional items that the writer allows.
func (c comparison) canReadFromRest(reader *compiler.Schema, rest any) bool {
	if schema, ok := rest.(*compiler.Schema); ok {
		return c.CanRead(whole(reader), whole(schema))
	}
	return rest == false || c.simplified(whole(reader)).condition == anything
}
