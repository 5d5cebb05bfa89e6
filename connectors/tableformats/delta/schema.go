package delta

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

var types = iceberg.PrimitiveTypes

var primitives = map[string]iceberg.Type{
	"boolean": types.Bool, "integer": types.Int32, "long": types.Int64, "float": types.Float32, "double": types.Float64,
	"string": types.String, "binary": types.Binary,
	"date": types.Date, "timestamp": types.TimestampTz, "timestamp_ntz": types.Timestamp,
}

// notInNames are the characters that Spark refuses in a table without column mapping.
var notInNames = regexp.MustCompile(`[ ,;{}()\n\t=]`)

func columnName(source string) string { return notInNames.ReplaceAllString(source, "_") }

// dataType is a type in the JSON of a schema. A primitive one is only its name there.
type dataType struct {
	Name         string    `json:"type"`
	Fields       []field   `json:"fields,omitempty"`
	Element      *dataType `json:"elementType,omitempty"`
	HasNulls     *bool     `json:"containsNull,omitempty"`
	Key          *dataType `json:"keyType,omitempty"`
	Value        *dataType `json:"valueType,omitempty"`
	HasNullValue *bool     `json:"valueContainsNull,omitempty"`
}

type field struct {
	Name       string                     `json:"name"`
	Type       *dataType                  `json:"type"`
	IsNullable bool                       `json:"nullable"`
	Metadata   map[string]json.RawMessage `json:"metadata"`
}

// nestedType is a dataType without its methods.
type nestedType dataType

func (t *dataType) MarshalJSON() ([]byte, error) {
	if t.Fields == nil && t.Element == nil && t.Key == nil {
		return json.Marshal(t.Name)
	}
	return json.Marshal((*nestedType)(t))
}

func (t *dataType) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, &t.Name)
	}
	return json.Unmarshal(text, (*nestedType)(t))
}

func parseSchema(text string) (logtables.Columns, error) {
	var schema dataType
	if err := json.Unmarshal([]byte(text), &schema); err != nil {
		return nil, fmt.Errorf("its schema is damaged: %w", err)
	}
	columns, err := columnsOf(schema.Fields)
	return logtables.Number(columns), err
}

func columnsOf(fields []field) (columns []iceberg.NestedField, _ error) {
	for _, f := range fields {
		for key := range f.Metadata {
			if strings.HasPrefix(key, "delta.") { // such as an invariant, or an expression that generates it
				return nil, unsupported(fmt.Sprintf("%s in column %s", key, f.Name))
			}
		}
		t, err := f.Type.parse()
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", f.Name, err)
		}
		columns = append(columns, iceberg.NestedField{Name: f.Name, Type: t, Required: !f.IsNullable})
	}
	return columns, nil
}

func (t *dataType) parse() (iceberg.Type, error) {
	isFalse := func(b *bool) bool { return b != nil && !*b }
	switch {
	case t == nil:
		return nil, unsupported("a column without a type")
	case primitives[t.Name] != nil:
		return primitives[t.Name], nil
	case t.Name == "struct" && len(t.Fields) > 0:
		fields, err := columnsOf(t.Fields)
		return &iceberg.StructType{FieldList: fields}, err
	case t.Name == "array":
		element, err := t.Element.parse()
		return &iceberg.ListType{Element: element, ElementRequired: isFalse(t.HasNulls)}, err
	case t.Name == "map":
		key, err := t.Key.parse()
		if err != nil {
			return nil, err
		}
		value, err := t.Value.parse()
		return &iceberg.MapType{KeyType: key, ValueType: value, ValueRequired: isFalse(t.HasNullValue)}, err
	}

	var precision, scale int
	if _, err := fmt.Sscanf(t.Name, "decimal(%d,%d)", &precision, &scale); err != nil || precision < 1 || precision > 38 {
		return nil, unsupported("the type " + t.Name)
	}
	return iceberg.DecimalTypeOf(precision, scale)
}

// formatSchema returns the schema for some columns. Those that an earlier schema has keep their comments.
func formatSchema(columns logtables.Columns, earlier string) string {
	schema := typeOf(&iceberg.StructType{FieldList: columns})

	var before dataType
	_ = json.Unmarshal([]byte(earlier), &before) // it is empty for a new table
	for _, f := range before.Fields {
		i := columns.Index(f.Name)
		if t, err := f.Type.parse(); err == nil && i >= 0 && f.Metadata != nil && rows.HasSameForm(t, columns[i].Type) {
			schema.Fields[i].Type, schema.Fields[i].Metadata = f.Type, f.Metadata
		}
	}

	text, _ := json.Marshal(schema) // it has only JSON's own types
	return string(text)
}

func typeOf(t iceberg.Type) *dataType {
	switch t := t.(type) {
	case *iceberg.StructType:
		s := &dataType{Name: "struct"}
		for _, f := range t.FieldList {
			s.Fields = append(s.Fields, field{f.Name, typeOf(f.Type), !f.Required, map[string]json.RawMessage{}})
		}
		return s
	case *iceberg.ListType:
		return &dataType{Name: "array", Element: typeOf(t.Element), HasNulls: new(!t.ElementRequired)}
	case *iceberg.MapType:
		return &dataType{Name: "map", Key: typeOf(t.KeyType), Value: typeOf(t.ValueType), HasNullValue: new(!t.ValueRequired)}
	case iceberg.DecimalType:
		return &dataType{Name: fmt.Sprintf("decimal(%d,%d)", t.Precision(), t.Scale())}
	}

	for name, primitive := range primitives {
		if primitive == t {
			return &dataType{Name: name}
		}
	}
	panic("rows.ExactType has chosen a type that Delta Lake lacks: " + t.String())
}
