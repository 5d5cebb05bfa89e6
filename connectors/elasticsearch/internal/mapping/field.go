package mapping

import (
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
)

// Field is a field of the documents that a schema gives.
type Field struct {
	Name    string
	Type    *table.Type // of its values, or of the elements of an array
	Wanted  string      // the type that it gets in a mapping
	IsArray bool
	Fields  []Field // of a struct, or the key and the value of a map that is written as entries
}

// IsOpen reports whether the field is an object whose members no schema lists, as those of a map.
func (f Field) IsOpen() bool {
	return f.Wanted == "object" && f.Fields == nil && f.Type.Kind != table.Struct
}

// IsEpochMillis reports whether the field is a Timestamp of Kafka Connect, which is written as a number.
func (f Field) IsEpochMillis() bool { return f.Type.Kind == table.Instant && f.Type.Unit > 0 }

// LosesFractionsIn reports whether the values have fractions that a mapped type cuts off.
func (f Field) LosesFractionsIn(mapped string) bool {
	hasFractions := f.Type.Kind == table.Float32 || f.Type.Kind == table.Float64 || f.Type.Scale > 0
	return hasFractions && IsIntegerType(mapped)
}

// TypeName returns the name of the field's schema for users, such as INT32 or Decimal.
func (f Field) TypeName() string {
	if name := f.Type.Schema.Name(); f.Type.Kind == table.Decimal || f.Type.Unit > 0 {
		return name[strings.LastIndex(name, ".")+1:]
	}
	return strings.ToUpper(f.Type.Schema.Type().String())
}

// Walk calls visit for all fields, at any depth. prefix is the path of their object, with a dot.
func Walk(fields []Field, prefix string, visit func(path string, f Field)) {
	for _, f := range fields {
		visit(prefix+f.Name, f)
		Walk(f.Fields, prefix+f.Name+".", visit)
	}
}

// OfFields returns the mappings of fields, by name.
func OfFields(fields []Field) map[string]any {
	properties := make(map[string]any, len(fields))
	for _, f := range fields {
		properties[f.Name] = f.mapping()
	}
	return properties
}

func (f Field) mapping() Mapping {
	switch {
	case f.IsOpen():
		return Mapping{"type": "object", "dynamic": true}
	case f.Wanted == "object":
		return Mapping{"properties": OfFields(f.Fields)}
	}

	m := OfType(f.Wanted)
	m["meta"] = Mapping{originKey: originSchema}
	return m
}
