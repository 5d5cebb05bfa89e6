package avro

import (
	"encoding/json"
	"strings"
)

// Kind is what a schema describes.
type Kind string

// The kinds, by their names in Avro.
const (
	Null    Kind = "null"
	Boolean Kind = "boolean"
	Int     Kind = "int"
	Long    Kind = "long"
	Float   Kind = "float"
	Double  Kind = "double"
	Bytes   Kind = "bytes"
	String  Kind = "string"
	Record  Kind = "record"
	Enum    Kind = "enum"
	Array   Kind = "array"
	Map     Kind = "map"
	Fixed   Kind = "fixed"
	Union   Kind = "union"
)

// isPrimitive reports whether the name of the kind alone is a schema.
func (k Kind) isPrimitive() bool {
	switch k {
	case Null, Boolean, Int, Long, Float, Double, Bytes, String:
		return true
	}
	return false
}

// isNamed reports whether schemas of the kind have names.
func (k Kind) isNamed() bool { return k == Record || k == Enum || k == Fixed }

// Schema is an Avro schema. It never changes after Parse has returned it. A schema may contain itself.
type Schema struct {
	Kind       Kind
	Properties []Property // attributes to which Avro gives no meaning, and logicalType with its parameters

	// Of records, enums and fixed:
	Name    string // with the namespace
	Doc     string
	Aliases []string // with their namespaces

	Fields      []*Field  // of a record
	Symbols     []string  // of an enum
	EnumDefault string    // replaces symbols that the reader does not know; may be empty
	Size        int       // of fixed
	Elem        *Schema   // of an array, or the values of a map
	Branches    []*Schema // of a union

	fieldsByName   map[string]*Field
	requiredFields int // how many have no default

	isError    bool // the record's type is "error", which only protocols use
	isExternal bool // the schema is one of the dependencies, to which the text only refers
	hasDoc     bool
}

// Field is a field of a record.
type Field struct {
	Name       string
	Type       *Schema
	Doc        string
	Default    json.RawMessage // nil without one
	Aliases    []string
	Properties []Property

	order  string
	hasDoc bool
}

// Property is an attribute with its JSON value.
type Property struct {
	Name  string
	Value json.RawMessage
}

// Property returns the JSON value of an attribute, or nil.
func (s *Schema) Property(name string) json.RawMessage { return findProperty(s.Properties, name) }

// Property returns the JSON value of an attribute, or nil.
func (f *Field) Property(name string) json.RawMessage { return findProperty(f.Properties, name) }

func findProperty(properties []Property, name string) json.RawMessage {
	for _, p := range properties {
		if p.Name == name {
			return p.Value
		}
	}
	return nil
}

// LogicalType returns the logical type, or "".
func (s *Schema) LogicalType() string {
	var name string
	if value := s.Property("logicalType"); value != nil && json.Unmarshal(value, &name) == nil {
		return name
	}
	return ""
}

// splitName returns the namespace and the last part of a full name.
func splitName(fullName string) (namespace, name string) {
	i := strings.LastIndexByte(fullName, '.')
	if i < 0 {
		return "", fullName
	}
	return fullName[:i], fullName[i+1:]
}

// joinName returns the full name for a name that may have its namespace already.
func joinName(namespace, name string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}
