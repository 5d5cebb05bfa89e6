package iceberg

import (
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// ExtractNewRecordState can add a field to a row that tells whether the row was deleted. A table can also have a
// column with such a name, and must not lose rows for that. So a field is no mark if the configuration or the schema
// shows that it was not added. Where neither tells, as for JSON without a schema that the source has unwrapped, it
// counts as one.

// markFields are the fields that can tell a delete. The first one that a row has counts.
var markFields = []string{deletedField, operationField}

// possibleMarks returns those of markFields that can have been added to the rows of a connector.
func possibleMarks(added *connectapi.DeleteMarkers) []string {
	if added == nil { // the source may have unwrapped the records
		return markFields
	}
	isAbsent := func(name string) bool { return name != added.Deleted && name != added.Operation }
	return slices.DeleteFunc(slices.Clone(markFields), isAbsent)
}

// deleteMarkOf returns the field of a row that tells a delete, or "".
func (r *eventReader) deleteMarkOf(row *connectapi.Schema) string {
	// The rows within Debezium's envelope are optional. One to which fields were added is not.
	if row.Optional() && strings.HasSuffix(row.Name(), ".Value") {
		return ""
	}

	i := slices.IndexFunc(r.possibleMarks, func(name string) bool {
		field, ok := row.Field(name)
		return ok && field.Schema.Type().Primitive()
	})
	if i < 0 {
		return ""
	}
	return r.possibleMarks[i]
}
