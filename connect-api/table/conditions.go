package table

import (
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The codes of conditions that mean the same in all sinks. A sink reports them with its own messages, and has further codes for
// what is special about its system.
const (
	// The toolkit reports these when it replaces a value, see [Limits].
	CodeNotFinite      = "number-not-finite"
	CodeNULCharacter   = "nul-character"
	CodeDateOutOfRange = "date-out-of-range"
	CodeInvalidDate    = "invalid-date"
	CodeNotTimeOfDay   = "not-time-of-day"
	CodeTooManyDigits  = "too-many-digits"
	CodeShapeChanged   = "shape-changed"
	CodeJSONChanged    = "json-changed"

	CodeTableSuspended = "table-suspended"   // it makes no progress, see [Options.IsolatesTables] and [Task.SuspendKeyless]
	CodeTargetLost     = "target-lost"       // it was dropped, emptied or restored, and lacks earlier rows
	CodeOlderRows      = "older-rows"        // after a schema change, they may differ from the source
	CodeUnavailable    = "value-unavailable" // the source has left out a value, and the target had none to keep
	CodeOutOfOrder     = "out-of-order"      // changes of one row have come through several partitions
	CodeTopicRecreated = "topic-recreated"   // offsets are used a second time
	CodeDeletesLost    = "deletes-lost"      // the target keeps rows that the source has deleted
	CodeValueRounded   = "value-rounded"     // a column has fewer digits than its values
	CodeRecordsDropped = "records-dropped"   // a setting of the sink has left out bad records
	CodeFieldIgnored   = "field-ignored"     // records have a field for which their table has no column
)

// OlderRows returns the condition for a table whose rows may differ from the source's after a schema change, since no events tell
// how that has changed them.
func OlderRows(table, topic string, reasons ...string) connectapi.Condition {
	return connectapi.Condition{
		Code:     CodeOlderRows,
		Subject:  connectapi.Subject{Topic: topic, Table: table},
		Severity: connectapi.SeverityDataLoss,
		Message: fmt.Sprintf("older rows of table %s may differ from the source: %.1000s. Resync the table, unless the source "+
			"does so by itself", table, strings.Join(reasons, "; ")),
		Remedy: connectapi.Remedy{Action: connectapi.ActionResync},
	}
}

func lostTable(table, topic string) connectapi.Condition {
	return connectapi.Condition{
		Code:     CodeTargetLost,
		Subject:  connectapi.Subject{Topic: topic, Table: table},
		Severity: connectapi.SeverityDataLoss,
		Message: fmt.Sprintf("table %s is gone, with the rows that were written into it. Resync the table, or reset the "+
			"connector's offsets if the topic still has all records", table),
		Remedy: connectapi.Remedy{Action: connectapi.ActionResync},
	}
}

func ignoredField(table, field string) connectapi.Condition {
	return connectapi.Condition{
		Code:     CodeFieldIgnored,
		Subject:  connectapi.Subject{Table: table},
		Severity: connectapi.SeverityWarning,
		Message: fmt.Sprintf("table %s has no column for some fields, such as %.100q, so they are left out. Add the columns and "+
			"restart the connector, let it add them, or remove the fields with a transform", table, field),
	}
}
