package table

import (
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
	"github.com/penstockio/penstock/internal/format/infer"
)

// ExtractNewRecordState can add these fields. The second can also be a header.
const (
	deletedField   = "__deleted"
	operationField = "__op"
)

const signOfTransform = "the connector has the transform ExtractNewRecordState"

// recordForm is what the schemas of a record say about it.
type recordForm struct {
	key, value *connectapi.Schema

	form       Form
	envelope   *changeevent.Envelope
	sign       string
	deleteMark string
	markIndex  int
}

func (r *Reader) formOf(key, value *connectapi.Schema) recordForm {
	f := recordForm{key: key, value: value, envelope: changeevent.EnvelopeOf(value)}
	switch {
	case strings.HasPrefix(value.Name(), "io.debezium.") && strings.HasSuffix(value.Name(), ".SchemaChangeValue"):
		f.form = SchemaChange
	case f.envelope != nil:
		f.form = Envelope
	default:
		f.sign, f.deleteMark = r.signOfFlattening(key, value), r.deleteMarkOf(value)
		f.markIndex = value.FieldIndex(f.deleteMark)
		if f.sign != "" && identifiesRow(key, value) {
			f.form = Flattened
		}
	}
	return f
}

// signOfFlattening returns what shows that a row was a change event, or "".
func (r *Reader) signOfFlattening(key, value *connectapi.Schema) string {
	hasTypeOfDebezium := func(f connectapi.Field) bool { return strings.HasPrefix(f.Schema.Name(), "io.debezium.") }

	switch {
	case r.shape.Unwrapped == connectapi.AllRecords:
		return signOfTransform
	case value.FieldIndex(deletedField) >= 0:
		return "they have the field " + deletedField
	case value.FieldIndex(operationField) >= 0:
		return "they have the field " + operationField
	case strings.HasSuffix(value.Name(), ".Value"), IsDebeziumKey(key):
		return "their schemas have the names of Debezium's events"
	case slices.ContainsFunc(value.Fields(), hasTypeOfDebezium):
		return "they have Debezium's types"
	}
	return ""
}

// signInHeaders is like signOfFlattening, for signs that are too weak to go by.
func (r *Reader) signInHeaders(headers connectapi.Headers) string {
	switch {
	case r.shape.Unwrapped != connectapi.NoRecords:
		return signOfTransform
	case headers.Len() == 0:
		return ""
	}

	for header := range headers.All() {
		if header.Name == operationField || strings.HasPrefix(header.Name, "__debezium.") {
			return "they have the header " + header.Name
		}
	}
	return ""
}

// IsDebeziumKey reports whether a schema, which may be nil, is that of the key of a change event.
func IsDebeziumKey(key *connectapi.Schema) bool {
	return key != nil && strings.HasSuffix(key.Name(), ".Key")
}

// identifiesRow reports whether the key of a flattened event is meant to identify its row.
func identifiesRow(key, value *connectapi.Schema) bool {
	table, hasNameOfDebezium := strings.CutSuffix(value.Name(), ".Value")
	switch {
	case key == nil:
		return false
	case key.Type() != connectapi.TypeStruct: // after ExtractField$Key
		return hasNameOfDebezium
	case hasNameOfDebezium && key.Name() == table+".Key":
		return true
	}

	isMissing := func(f connectapi.Field) bool { return value.FieldIndex(f.Name) < 0 && !infer.IsUntyped(f.Schema) }
	return len(key.Fields()) > 0 && !slices.ContainsFunc(key.Fields(), isMissing)
}

// deleteMarkOf returns the field of a row that tells a delete, or "".
func (r *Reader) deleteMarkOf(row *connectapi.Schema) string {
	// The rows within Debezium's envelope are optional. One to which fields were added is not.
	if row.Optional() && strings.HasSuffix(row.Name(), ".Value") {
		return ""
	}

	marks := connectapi.DeleteMarkers{Deleted: deletedField, Operation: operationField}
	if r.shape.Markers != nil {
		marks = *r.shape.Markers
	}
	for _, name := range []string{marks.Deleted, marks.Operation} {
		if field, exists := row.Field(name); exists && name != "" && field.Schema.Type().Primitive() {
			return name
		}
	}
	return ""
}
