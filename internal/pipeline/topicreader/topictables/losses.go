package topictables

import (
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// codeDateWrapped is the code of the condition for dates that have overflowed in Debezium.
const codeDateWrapped = "date-wrapped"

// loss is a way in which a message may make a table differ from its source. The table pauses before it takes such a message. The
// message stays in its topic whatever the user corrects, so resuming accepts that kind of loss in that column, and the table then
// goes on with a warning.
type loss struct {
	code, column string
	cause        string // what the message has
	effect       string // follows the name of the table
	remedy       string
}

// checkLoss returns an obstacle unless a user has accepted a loss.
func (t *Table) checkLoss(l loss) error {
	name := strings.TrimSpace(l.code + " " + l.column)
	if slices.Contains(t.AcceptedLosses, name) {
		c := t.conditionf(l.code, l.column, "%s, since a message %s. %s", l.effect, l.cause, l.remedy)
		c.Severity = connectapi.SeverityWarning
		t.reportSeldom(c)
		return nil
	}

	accept := func() { t.AcceptedLosses = append(slices.Clip(t.AcceptedLosses), name) }
	return obstaclef(accept, "it %s. %s. If you resume the table, it takes all such messages, and %s", l.cause, l.remedy, l.effect)
}

// valueCheck returns an obstacle if the value of a field may not be the one that its database has.
type valueCheck func(t *Table, e *Event, field string, v connectapi.Value) error

// checkFor returns the check for the type of a field and that of its column, or nil.
func checkFor(field, column *table.Type) valueCheck {
	switch {
	case lacksPlaceholder(field), field.Kind == table.Untyped && column.Kind == table.JSON:
		return (*Table).checkOmitted
	case field.Kind == table.Timestamp && field.Unit == time.Nanosecond:
		return (*Table).checkWrapped
	}
	return nil
}

// lacksPlaceholder reports whether a type has large values, for which Debezium sends null if they are unchanged.
func lacksPlaceholder(t *table.Type) bool {
	if t.Kind == table.Array {
		switch t.Elem.Kind {
		case table.Int32, table.Int64, table.String, table.Bytes, table.UUID, table.JSON, table.Enum:
			return false
		}
		return true
	}
	return t.Kind == table.Geometry && !t.IsPoint || strings.HasSuffix(t.Schema.Name(), ".SparseVector")
}

// checkOmitted looks for a null that may stand for an unchanged TOAST value. Nothing tells it from a real null.
func (t *Table) checkOmitted(e *Event, field string, v connectapi.Value) error {
	isPartial := e.op == table.Update && e.before.IsNull() && e.isFrom(postgreSQL)
	if !v.IsNull() || !isPartial || e.Unavailable != nil || e.origin.listsUnavailable {
		return nil
	}

	return t.checkLoss(loss{
		code:   table.CodeUnavailable,
		column: field,
		cause:  "is an update with null in the column " + field + ", which Debezium also sends for an unchanged TOAST value of this type",
		effect: "may have null in the place of values",
		remedy: "Set REPLICA IDENTITY FULL, " + snapshotAdvice,
	})
}

// checkWrapped looks for the times that the first and the last day of a datetime2 become in 64 bits of nanoseconds.
func (t *Table) checkWrapped(e *Event, field string, v connectapi.Value) error {
	if v.IsNull() || !e.isFrom(sqlServer) {
		return nil
	}

	const firstDay, lastDay = -62135596800, 253402214400 // in seconds since 1970
	in := v.Reader()
	nanos := time.Duration(in.Int())
	for _, day := range [...]time.Duration{firstDay, lastDay} {
		if since := nanos - day*time.Second; since >= 0 && since < 24*time.Hour { // the product overflows as Debezium's does
			return t.checkLoss(loss{
				code:   codeDateWrapped,
				column: field,
				cause:  "has a date of 1754 or 1816 in the column " + field + ", which Debezium sends for 0001-01-01 and 9999-12-31",
				effect: "may have wrong dates",
				remedy: "Start a new pipeline on a connector with time.precision.mode=isostring",
			})
		}
	}
	return nil
}

// checkRounded is called for a number that its column rounds.
func (t *Table) checkRounded(column int) error {
	if !t.isSent(column) {
		return nil
	}

	name := t.Columns[column].Name
	return t.checkLoss(loss{
		code:   table.CodeValueRounded,
		column: name,
		cause:  "has a number with more digits than the 15 to 17 of a float64 in the column " + name,
		effect: "has rounded numbers",
		remedy: "To keep all digits, send such numbers as strings, or as decimals with a schema",
	})
}

// CheckRepeat returns an obstacle for an event that may be new or repeated.
func (t *Table) CheckRepeat(e *Event) error {
	if !e.mayBeRepeat {
		return nil
	}

	remedy := "Compare the table with its database, and give it a key if it has none"
	if e.origin.lacksPos {
		remedy += ". In MariaDB set binlog_legacy_event_pos=ON, without which its events have no positions"
	}
	return t.checkLoss(loss{
		code:   CodeRepeatUncertain,
		cause:  "is an event that may be new or repeated",
		effect: "may have some changes twice",
		remedy: remedy,
	})
}
