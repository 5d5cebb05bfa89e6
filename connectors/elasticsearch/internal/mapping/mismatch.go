package mapping

import (
	"maps"
	"slices"
)

// Mismatch is a field whose values the mapping of an index can't hold exactly.
type Mismatch struct {
	Path   string
	Field  Field
	Mapped Mapping // in the index
}

// FindMismatches returns the fields of a document that don't fit the properties of an index.
func FindMismatches(fields []Field, index string, properties map[string]any, chosen Chosen) []Mismatch {
	var found []Mismatch
	Walk(fields, "", func(path string, f Field) {
		if field := FindField(properties, path); field != nil && !fits(f, field, chosen.Of(index, path)) {
			found = append(found, Mismatch{Path: path, Field: f, Mapped: field})
		}
	})
	return found
}

// fits reports whether the values of f may be written to a field. chosen is the field's type in field.types, or "".
func fits(f Field, field Mapping, chosen string) bool {
	switch mapped := TypeOf(field); {
	case mapped == chosen:
		return !f.LosesFractionsIn(mapped) // the entry may be from an earlier change of the column
	case IsFromSchema(field):
		return isSameOrWider(mapped, f)
	default:
		return canHold(mapped, f)
	}
}

// isSameOrWider reports whether a field of the mapped type finds and sorts the values of f as their own type would.
func isSameOrWider(mapped string, f Field) bool {
	wanted := f.Wanted
	switch mapped {
	case wanted:
		return true

	case "byte", "short", "integer":
		return f.Type.Kind.IsInteger() && slices.Index(integerTypes, wanted) < slices.Index(integerTypes, mapped)

	case "long":
		isWholeDecimal := f.Type.HasScale && f.Type.Scale <= 0 // Elasticsearch refuses those that are too large
		return f.Type.Kind.IsInteger() || isWholeDecimal

	case "float":
		return wanted == "byte" || wanted == "short"

	case "double":
		return wanted == "byte" || wanted == "short" || wanted == "integer" || wanted == "float"

	case "text", "keyword":
		return wanted == "text" || wanted == "keyword"
	}
	return false
}

// canHold reports whether a field that somebody else has mapped holds the values of f. They may mean Elasticsearch to
// convert them. Types that this connector never chooses, such as ip or scaled_float, always count as fitting.
func canHold(mapped string, f Field) bool {
	wanted := f.Wanted
	switch mapped {
	case "long":
		return isSameOrWider(mapped, f) || f.IsEpochMillis()

	case "date", "date_nanos":
		// Users often map strings and epoch numbers to dates. Elasticsearch refuses what is no date.
		return wanted == "date" || f.Type.IsText() || wanted == "integer" || wanted == "long"

	case "text", "keyword":
		return wanted != "object"

	case "nested":
		return wanted == "object"

	case "byte", "short", "integer", "float", "double", "boolean", "binary", "object":
		return isSameOrWider(mapped, f)
	}
	return true
}

// Retype changes the types of the fields that an earlier schema has mapped, if they don't fit the document's schema.
func Retype(properties map[string]any, fields []Field) {
	for _, m := range FindMismatches(fields, "", properties, nil) {
		if IsFromSchema(m.Mapped) {
			clear(m.Mapped)
			maps.Copy(m.Mapped, m.Field.mapping())
		}
	}
}

// CommonType returns a type for both the documents that are in the index and those that don't fit it.
func (m Mismatch) CommonType() string {
	wanted, mapped := m.Field.Wanted, TypeOf(m.Mapped)
	isInteger := func(name string) bool { return slices.Contains(integerTypes, name) }
	isNumber := func(name string) bool { return isInteger(name) || name == "float" || name == "double" }

	switch {
	case wanted == "object" || HasFields(mapped):
		return TypeNone
	case isInteger(wanted) && isInteger(mapped):
		return wanted
	case isNumber(wanted) && isNumber(mapped):
		return "double"
	case wanted == "text" || mapped == "text":
		return "text"
	}
	return "keyword"
}
