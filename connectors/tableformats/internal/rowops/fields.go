package rowops

import (
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/infer"
)

// IsPresentStruct reports whether a value is a struct, and not null.
func IsPresentStruct(v connectapi.Value) bool {
	return !v.IsNull() && v.Schema().Type() == connectapi.TypeStruct
}

// TextAt returns a field as text. It is empty for null.
func TextAt(value connectapi.Value, path []string) (string, error) {
	field, err := value.Field(path...)
	if err != nil || field.IsNull() {
		return "", err
	}

	text, err := field.AppendText(nil)
	return string(text), err
}

// NamesOf returns the names of fields.
func NamesOf(fields []connectapi.Field) []string {
	names := make([]string, len(fields))
	for i, f := range fields {
		names[i] = f.Name
	}
	return names
}

// IsUntyped reports whether a field of a key without a schema is null. The row then lacks that field.
func IsUntyped(f connectapi.Field) bool { return infer.IsUntyped(f.Schema) }

// NullsOf returns the names of the fields of a key for which IsUntyped is true.
func NullsOf(key *connectapi.Schema) (names []string) {
	if key == nil {
		return nil
	}

	for _, f := range key.Fields() {
		if IsUntyped(f) {
			names = append(names, f.Name)
		}
	}
	return names
}

// DescribeKey returns what decides the partition of a key apart from its values, such as "id int32, region string".
func DescribeKey(key *connectapi.Schema) string {
	if key == nil {
		return ""
	}
	if key.Type() != connectapi.TypeStruct {
		return strings.ToLower(key.Type().String())
	}

	var fields []string
	for _, f := range key.Fields() {
		fields = append(fields, f.Name+" "+strings.ToLower(f.Schema.Type().String()))
	}
	return strings.Join(fields, ", ")
}
