package mapping

import (
	"fmt"
	"slices"
	"strings"
)

// Mapping is the mapping of an index or of one field, in the form of Elasticsearch's JSON.
type Mapping = map[string]any

// Properties returns the mappings of the fields of an index or an object, by name.
func Properties(m Mapping) map[string]any {
	properties, _ := m["properties"].(map[string]any)
	return properties
}

// TypeNone is no type of Elasticsearch. It stands for a field that is stored in the document, but not indexed.
const TypeNone = "none"

// TypeOf returns the type of a field's mapping.
func TypeOf(m Mapping) string {
	if m["enabled"] == false {
		return TypeNone
	}
	if name, ok := m["type"].(string); ok {
		return name
	}
	return "object"
}

// OfType returns the mapping that this connector gives to a field of a type.
func OfType(name string) Mapping {
	switch name {
	case "text":
		return Mapping{"type": "text", "fields": Mapping{"keyword": Mapping{"type": "keyword", "ignore_above": 256}}}
	case TypeNone:
		return Mapping{"type": "object", "enabled": false}
	}
	return Mapping{"type": name}
}

// RemoveNullValues removes the defaults that earlier versions gave their fields. With those, searches took a null for
// the default of its column.
func RemoveNullValues(m Mapping) {
	for _, property := range Properties(m) {
		field, _ := property.(Mapping)
		if IsFromSchema(field) {
			delete(field, "null_value")
		}
		RemoveNullValues(field)
	}
}

// A field whose type follows from a schema says so in its mapping: {"type": "date", "meta": {"penstock": "from schema"}}
const (
	originKey    = "penstock"
	originSchema = "from schema"
)

// IsFromSchema reports whether this connector has mapped a field by a schema. Any other type is somebody's decision, or a guess
// of Elasticsearch.
func IsFromSchema(field Mapping) bool {
	meta, _ := field["meta"].(Mapping)
	return meta[originKey] == originSchema
}

// integerTypes are ordered by their size, like the integer types of schemas.
var integerTypes = []string{"byte", "short", "integer", "long"}

// Missing returns the fields of want that have lacks, at any depth. It leaves out objects that may not grow.
func Missing(want, have map[string]any) map[string]any {
	added := map[string]any{}
	for name, wanted := range want {
		existing := FindField(have, name)
		if existing == nil {
			added[name] = wanted
			continue
		}

		kind := TypeOf(existing)
		if !HasFields(kind) || !MayGrow(existing) {
			continue
		}
		if inner := Missing(Properties(wanted.(Mapping)), Properties(existing)); len(inner) > 0 {
			object := Mapping{"properties": inner}
			if kind == "nested" {
				object["type"] = kind
			}
			added[name] = object
		}
	}
	return added
}

// FindField returns the mapping of a field, or nil if there is none. Dots in the path lead into objects, but they may
// also be a part of a field's name.
func FindField(properties map[string]any, path string) Mapping {
	if field, ok := properties[path].(Mapping); ok {
		return field
	}

	first, rest, hasDot := strings.Cut(path, ".")
	if object, ok := properties[first].(Mapping); ok && hasDot {
		return FindField(Properties(object), rest)
	}
	return nil
}

// MayGrow reports whether fields may be added to an index or an object. Its owner forbids that with the setting "dynamic".
func MayGrow(m Mapping) bool {
	dynamic, isSet := m["dynamic"]
	return !isSet || dynamic == true || dynamic == "true"
}

// IsIntegerType reports whether a type holds only whole numbers.
func IsIntegerType(mapped string) bool {
	return slices.Contains(integerTypes, mapped) || mapped == "unsigned_long"
}

// LooksGuessed reports whether a field has a mapping that Elasticsearch gives by itself.
func LooksGuessed(field Mapping) bool {
	switch name := TypeOf(field); {
	case IsFromSchema(field):
		return false
	case name == "text":
		return len(field) == 2 && field["fields"] != nil
	case name == "date" && field["format"] != nil:
		return strings.HasPrefix(fmt.Sprint(field["format"]), "yyyy/MM/dd")
	default:
		return len(field) == 1 && slices.Contains([]string{"long", "float", "boolean", "date"}, name)
	}
}

// HasFields reports whether a type is that of an object whose members are mapped one by one.
func HasFields(mapped string) bool { return mapped == "object" || mapped == "nested" }

// IsFlattened reports whether a type indexes a whole object as one field. The second name is that of OpenSearch.
func IsFlattened(mapped string) bool { return mapped == "flattened" || mapped == "flat_object" }

// Types returns the types of all fields of a mapping, by their paths. It includes subfields, such as name.keyword, so its
// length is what index.mapping.total_fields.limit counts.
func Types(m Mapping) map[string]string {
	types := map[string]string{}

	var add func(prefix string, fields map[string]any)
	add = func(prefix string, fields map[string]any) {
		for name, value := range fields {
			field, _ := value.(Mapping)
			subfields, _ := field["fields"].(Mapping)
			types[prefix+name] = TypeOf(field)
			add(prefix+name+".", Properties(field))
			add(prefix+name+".", subfields)
		}
	}
	add("", Properties(m))
	return types
}
