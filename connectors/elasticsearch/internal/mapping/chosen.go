package mapping

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Chosen are the types that a user has chosen with the key field.types. The index is empty for all indices.
// It may also be the name of a topic; see ForTopic.
type Chosen map[Entry]string

// Entry names a field of field.types.
type Entry struct{ Index, Path string }

// choosableTypes are the types that need no further parameters.
var choosableTypes = []string{
	"byte", "short", "integer", "long", "unsigned_long", "half_float", "float", "double", "boolean", "binary",
	"date", "date_nanos", "keyword", "text", "ip", "geo_point", "geo_shape", "object", "nested", "flattened", TypeNone,
}

// ParseChosen reads the entries of field.types.
func ParseChosen(entries []string) (Chosen, error) {
	chosen := Chosen{}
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
		chosen[Entry{Index: parts[0], Path: parts[1]}] = parts[2]
	}
	return chosen, nil
}

// Of returns the type that was chosen for a field, or "".
func (c Chosen) Of(index, path string) string {
	if name, ok := c[Entry{index, path}]; ok {
		return name
	}
	return c[Entry{Path: path}]
}

// Names reports whether an entry is for the index or topic of that name.
func (c Chosen) Names(name string) bool {
	for field := range c {
		if field.Index == name {
			return true
		}
	}
	return false
}

// ForTopic returns the types with the entries for a topic as entries for its index. Those for the index itself come first.
func (c Chosen) ForTopic(topic, index string) Chosen {
	resolved := maps.Clone(c)
	for field, name := range c {
		if ofIndex := (Entry{index, field.Path}); field.Index == topic && c[ofIndex] == "" {
			resolved[ofIndex] = name
		}
	}
	return resolved
}

// MappingsFor returns the mappings of all fields that have a chosen type in an index, by their paths.
func (c Chosen) MappingsFor(index string) map[string]any {
	properties := map[string]any{}
	for field := range c {
		if field.Index == "" || field.Index == index {
			properties[field.Path] = OfType(c.Of(index, field.Path))
		}
	}
	return properties
}

// Apply gives the chosen types to those of the properties that have another one. prefix is the path of their object.
func (c Chosen) Apply(index, prefix string, properties map[string]any) {
	for name, value := range properties {
		field, _ := value.(Mapping)
		switch chosen := c.Of(index, prefix+name); {
		case chosen == "" || chosen == TypeOf(field):
		case HasFields(chosen) && HasFields(TypeOf(field)):
			field["type"] = chosen
		default:
			properties[name] = OfType(chosen)
			continue
		}
		c.Apply(index, prefix+name+".", Properties(field))
	}
}
