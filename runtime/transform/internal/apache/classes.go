package apache

import (
	"slices"

	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

const prefix = "org.apache.kafka.connect.transforms."

// Transforms returns the transform classes.
func Transforms() []smt.Class[smt.Transform] {
	pairs := slices.Concat(
		smt.DefinePair(prefix+"Cast", newCast, "Changes the type of fields, or of the whole key or value."),
		smt.DefinePair(prefix+"ExtractField", newExtractField, "Replaces the key or value by one of its fields."),
		smt.DefinePair(prefix+"Flatten", newFlatten, "Moves the fields of nested structs to the top, with joined names."),
		smt.DefinePair(prefix+"HeaderFrom", newHeaderFrom, "Copies or moves fields into headers."),
		smt.DefinePair(prefix+"HoistField", newHoistField, "Makes the key or value the only field of a new struct."),
		smt.DefinePair(prefix+"InsertField", newInsertField,
			"Adds fields. They are optional unless their name is followed by `!`."),
		smt.DefinePair(prefix+"MaskField", newMaskField, "Hides the values of fields. Null stays null."),
		smt.DefinePair(prefix+"ReplaceField", newReplaceField, "Drops and renames fields."),
		smt.DefinePair(prefix+"SetSchemaMetadata", newSetSchemaMetadata, "Sets the name or the version of the schema."),
		smt.DefinePair(prefix+"TimestampConverter", newTimestampConverter,
			"Converts a time between text, a number and the logical types, in UTC."),
	)
	return append(pairs,
		smt.Define(prefix+"DropHeaders", newDropHeaders, "Removes headers."),
		smt.Define(prefix+"Filter", newFilter, "Drops all records for which its predicate is true."),
		smt.Define(prefix+"InsertHeader", newInsertHeader, "Adds a header with a fixed value."),
		smt.Define(prefix+"RegexRouter", newRegexRouter, "Renames the topics that a regular expression matches."),
		smt.Define(prefix+"TimestampRouter", newTimestampRouter, "Puts the timestamp of a record into its topic."),
		smt.Define(prefix+"ValueToKey", newValueToKey, "Makes a new key from fields of the value."),
	)
}

// Predicates returns the predicate classes.
func Predicates() []smt.Class[smt.Predicate] {
	return []smt.Class[smt.Predicate]{
		smt.Define(prefix+"predicates.HasHeaderKey", newHasHeaderKey, "True for records that have a header."),
		smt.Define(prefix+"predicates.RecordIsTombstone", newRecordIsTombstone, "True for records whose value is null."),
		smt.Define(prefix+"predicates.TopicNameMatches", newTopicNameMatches, "True for the records of some topics."),
	}
}
