package topictables

import (
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// codeDateWrapped is the code of the condition for dates that have overflowed in Debezium.
const codeDateWrapped = "date-wrapped"

// valueCheck warns if the value of a field may not be the one that its database has.
type valueCheck func(t *Table, e *Event, field string, v connectapi.Value)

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

// checkOmitted warns of a null that may stand for an unchanged TOAST value. Nothing tells it from a real null.
func (t *Table) checkOmitted(e *Event, field string, v connectapi.Value) {
	isPartial := e.op == table.Update && e.before.IsNull() && e.isFrom(postgreSQL)
	if v.IsNull() && isPartial && e.Unavailable == nil && !e.origin.listsUnavailable {
		t.warnf(table.CodeUnavailable, field, "may have lost values in the column %s. An update has null there, which Debezium also "+
			"sends for an unchanged TOAST value of this type. Set REPLICA IDENTITY FULL, %s", field, snapshotAdvice)
	}
}

// checkWrapped warns of the times that the first and the last day of a datetime2 become in 64 bits of nanoseconds.
func (t *Table) checkWrapped(e *Event, field string, v connectapi.Value) {
	if v.IsNull() || !e.isFrom(sqlServer) {
		return
	}

	const firstDay, lastDay = -62135596800, 253402214400 // in seconds since 1970
	in := v.Reader()
	nanos := time.Duration(in.Int())
	for _, day := range [...]time.Duration{firstDay, lastDay} {
		if since := nanos - day*time.Second; since >= 0 && since < 24*time.Hour { // the product overflows as Debezium's does
			t.warnf(codeDateWrapped, field, "has dates of 1754 or 1816 in the column %s, which Debezium sends for 0001-01-01 and "+
				"9999-12-31. Start a new pipeline on a connector with time.precision.mode=isostring", field)
		}
	}
}

func (t *Table) warnOfRounding(column int) {
	if name := t.Columns[column].Name; t.isSent(column) {
		t.warnf(table.CodeValueRounded, name, "has rounded numbers in the column %s, since a float64 keeps only 15 to 17 digits. "+
			"To keep all digits, send such numbers as strings, or as decimals with a schema", name)
	}
}
