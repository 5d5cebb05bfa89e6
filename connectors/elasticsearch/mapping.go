package elasticsearch

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// mapping is the mapping of an index or of one field, in the form of Elasticsearch's JSON.
type mapping = map[string]any

// propertiesOf returns the mappings of the fields of an index or an object, by name.
func propertiesOf(m mapping) map[string]any {
	properties, _ := m["properties"].(map[string]any)
	return properties
}

// typeNone is no type of Elasticsearch. It stands for a field that is stored in the document, but not indexed.
const typeNone = "none"

// typeOf returns the type of a field's mapping.
func typeOf(m mapping) string {
	if m["enabled"] == false {
		return typeNone
	}
	if name, ok := m["type"].(string); ok {
		return name
	}
	return "object"
}

// mappingOfType returns the mapping that this connector gives to a field of a type.
func mappingOfType(name string) mapping {
	switch name {
	case "text":
		return mapping{"type": "text", "fields": mapping{"keyword": mapping{"type": "keyword", "ignore_above": 256}}}
	case typeNone:
		return mapping{"type": "object", "enabled": false}
	}
	return mapping{"type": name}
}

// mappingOf returns the mappings of a struct's fields, by name. It returns nil for other values.
func mappingOf(n *node) map[string]any {
	if n.kind != kindStruct {
		return nil
	}

	properties := make(map[string]any, len(n.fields))
	for i, field := range n.schema.Fields() {
		properties[field.Name] = fieldMapping(n.fields[i].node)
	}
	return properties
}

func fieldMapping(n *node) mapping {
	switch n.kind {
	case kindArray:
		return fieldMapping(n.elem) // every field of Elasticsearch holds any number of values
	case kindObject:
		return mapping{"type": "object", "dynamic": true}
	case kindEntries:
		return mapping{"properties": mapping{"key": fieldMapping(n.key), "value": fieldMapping(n.elem)}}
	case kindStruct:
		return mapping{"properties": mappingOf(n)}
	}

	m := mappingOfType(fieldType(n))
	m["meta"] = mapping{originKey: originSchema}
	return m
}

// removeNullValues removes the defaults that earlier versions gave their fields. With those, searches took a null for
// the default of its column.
func removeNullValues(m mapping) {
	for _, property := range propertiesOf(m) {
		field, _ := property.(mapping)
		if isFromSchema(field) {
			delete(field, "null_value")
		}
		removeNullValues(field)
	}
}

// A field whose type follows from a schema says so in its mapping: {"type": "date", "meta": {"penstock": "from schema"}}
const (
	originKey    = "penstock"
	originSchema = "from schema"
)

// isFromSchema reports whether this connector has mapped a field by a schema. Any other type is somebody's decision, or a guess
// of Elasticsearch.
func isFromSchema(field mapping) bool {
	meta, _ := field["meta"].(mapping)
	return meta[originKey] == originSchema
}

// integerTypes are ordered by their size, like the integer types of schemas.
var integerTypes = []string{"byte", "short", "integer", "long"}

// fieldType returns the type that the values of a node are mapped to.
func fieldType(n *node) string {
	switch n.kind {
	case kindArray:
		return fieldType(n.elem)
	case kindObject, kindEntries, kindStruct:
		return "object"
	case kindInt:
		return integerTypes[n.schema.Type()-connectapi.TypeInt8]
	case kindFloat32:
		return "float"
	case kindFloat64:
		return "double"
	case kindBool:
		return "boolean"
	case kindString:
		return stringType(n.schema.Name())
	case kindBytes:
		return "binary"
	case kindDecimal, kindVariableDecimal:
		if n.text {
			return "keyword"
		}
		return "double"
	case kindTimeMillis, kindTimeMicros, kindTimeNanos:
		return "keyword" // Elasticsearch has no type for the time of day
	}
	return "date"
}

func stringType(schemaName string) string {
	switch schemaName {
	case debeziumTime + "ZonedTimestamp":
		return "date"
	case debeziumTime + "ZonedTime", "io.debezium.data.Uuid", "io.debezium.data.Enum":
		return "keyword"
	}
	return "text"
}

// missing returns the fields of want that have lacks, at any depth. It leaves out objects that may not grow.
func missing(want, have map[string]any) map[string]any {
	added := map[string]any{}
	for name, wanted := range want {
		existing := findField(have, name)
		if existing == nil {
			added[name] = wanted
			continue
		}

		kind := typeOf(existing)
		if kind != "object" && kind != "nested" || !mayGrow(existing) {
			continue
		}
		if inner := missing(propertiesOf(wanted.(mapping)), propertiesOf(existing)); len(inner) > 0 {
			object := mapping{"properties": inner}
			if kind == "nested" {
				object["type"] = kind
			}
			added[name] = object
		}
	}
	return added
}

// findField returns the mapping of a field, or nil if there is none. Dots in the path lead into objects, but they may
// also be a part of a field's name.
func findField(properties map[string]any, path string) mapping {
	if field, ok := properties[path].(mapping); ok {
		return field
	}

	first, rest, hasDot := strings.Cut(path, ".")
	if object, ok := properties[first].(mapping); ok && hasDot {
		return findField(propertiesOf(object), rest)
	}
	return nil
}

// mayGrow reports whether fields may be added to an index or an object. Its owner forbids that with the setting "dynamic".
func mayGrow(m mapping) bool {
	dynamic, isSet := m["dynamic"]
	return !isSet || dynamic == true || dynamic == "true"
}

const fieldTypesKey = "field.types"

// chosenTypes are the types that a user has chosen with the key field.types. The index is empty for all indices.
// It may also be the name of a topic; see forTopic.
type chosenTypes map[indexField]string

type indexField struct{ index, path string }

// choosableTypes are the types that need no further parameters.
var choosableTypes = []string{
	"byte", "short", "integer", "long", "unsigned_long", "half_float", "float", "double", "boolean", "binary",
	"date", "date_nanos", "keyword", "text", "ip", "geo_point", typeNone,
}

func parseChosenTypes(entries []string) (chosenTypes, error) {
	chosen := chosenTypes{}
	for _, entry := range entries {
		parts := strings.Split(entry, ":")
		if len(parts) < 2 || len(parts) > 3 || slices.Contains(parts, "") {
			return nil, fmt.Errorf("%q is neither of the form field:type nor index:field:type", entry)
		}
		if len(parts) == 2 {
			parts = slices.Insert(parts, 0, "")
		}

		if !slices.Contains(choosableTypes, parts[2]) {
			return nil, fmt.Errorf("the type in %q is none of %s", entry, strings.Join(choosableTypes, ", "))
		}
		chosen[indexField{index: parts[0], path: parts[1]}] = parts[2]
	}
	return chosen, nil
}

// of returns the type that was chosen for a field, or "".
func (c chosenTypes) of(index, path string) string {
	if name, ok := c[indexField{index, path}]; ok {
		return name
	}
	return c[indexField{path: path}]
}

// names reports whether an entry is for the index or topic of that name.
func (c chosenTypes) names(name string) bool {
	for field := range c {
		if field.index == name {
			return true
		}
	}
	return false
}

// forTopic returns the types with the entries for a topic as entries for its index. Those for the index itself come first.
func (c chosenTypes) forTopic(topic, index string) chosenTypes {
	resolved := maps.Clone(c)
	for field, name := range c {
		if ofIndex := (indexField{index, field.path}); field.index == topic && c[ofIndex] == "" {
			resolved[ofIndex] = name
		}
	}
	return resolved
}

// mappingsFor returns the mappings of all fields that have a chosen type in an index, by their paths.
func (c chosenTypes) mappingsFor(index string) map[string]any {
	properties := map[string]any{}
	for field := range c {
		if field.index == "" || field.index == index {
			properties[field.path] = mappingOfType(c.of(index, field.path))
		}
	}
	return properties
}

// apply gives the chosen types to those of the properties that have another one. prefix is the path of their object.
func (c chosenTypes) apply(index, prefix string, properties map[string]any) {
	for name, value := range properties {
		field, _ := value.(mapping)
		if chosen := c.of(index, prefix+name); chosen != "" && chosen != typeOf(field) {
			properties[name] = mappingOfType(chosen)
		} else {
			c.apply(index, prefix+name+".", propertiesOf(field))
		}
	}
}
