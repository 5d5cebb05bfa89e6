package debezium

import "github.com/penstockio/penstock/runtime/transform/internal/smt"

const prefix = "io.debezium.transforms."

// Transforms returns the transform classes.
func Transforms() []smt.Class[smt.Transform] {
	return []smt.Class[smt.Transform]{
		smt.Define(prefix+"ByLogicalTableRouter", newTableRouter, "Sends the events of several tables to one topic."),
		smt.Define(prefix+"ContentBasedRouter", newContentRouter, "Takes the topic from an expression."),
		smt.Define(prefix+"ExtractChangedRecordState", newChangedFields, "Lists in headers what an update has changed."),
		smt.Define(prefix+"ExtractNewRecordState", newUnwrap, "Replaces a change event by its row."),
		smt.Define(prefix+"Filter", newFilter, "Keeps the records for which an expression is true."),
		smt.Define(prefix+"HeaderToValue", newHeaderToValue, "Copies or moves headers into fields of the value."),
		smt.Define(prefix+"TimezoneConverter", newTimezoneConverter, "Converts the times in change events to a time zone."),
		smt.Define(prefix+"UnwrapFromEnvelope", newOldUnwrap,
			"The old name of ExtractNewRecordState. By default it drops deletes and tombstones."),
		smt.Define(prefix+"outbox.EventRouter", newOutbox, "Turns the new rows of an outbox table into messages."),
		smt.Define(prefix+"partitions.PartitionRouting", newPartitionRouting, "Chooses the partition by fields of an event."),
	}
}
