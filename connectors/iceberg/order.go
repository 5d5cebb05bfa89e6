package iceberg

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// An event that lacks a column may come from after a DROP COLUMN, or from before an ADD COLUMN. Its place in the topic does
// not tell which: partitions are read in any order, a source repeats events after a crash, and dead letters are replayed.
// Only its place in the database's log does.

// sourceSchema is a property of the table. It says which columns the source's table has, and since when.
type sourceSchema struct {
	Columns []string `json:"columns"`
	Topic   string   `json:"topic"`
	Since   logPlace `json:"since"`

	table string // from a property of its own; see merged.go
}

// logPlace is where an event is in the log of its database. It is zero if the event does not say.
type logPlace struct {
	Time     int64  `json:"time"` // in milliseconds; MariaDB's are whole seconds
	File     string `json:"file,omitempty"`
	Position int64  `json:"position,omitempty"`
}

func readSourceSchema(t *tables.Table, s *settings) (source sourceSchema) {
	// If it is missing or damaged, no column is dropped.
	if json.Unmarshal([]byte(t.Properties()[propertyName("source-schema", s.connector, t.Branch)]), &source) != nil {
		source = sourceSchema{}
	}
	source.table = t.Properties()[sourceTableProperty(s, t.Branch)]
	return source
}

// logPlaceOf returns the place in the field source of an envelope.
func logPlaceOf(envelope connectapi.Value) (place logPlace) {
	source, err := envelope.Field("source")
	if err != nil {
		return place
	}

	// A field that is missing or null stays zero.
	number := func(name string) int64 {
		field, _ := source.Field(name)
		n, _ := field.Int64()
		return n
	}
	place.File, _ = textAt(source, []string{"file"})
	place.Time, place.Position = number("ts_ms"), cmp.Or(number("pos"), number("lsn"))
	return place
}

// order is how an event relates to the source's schema that a table has noted.
type order int

const (
	unknownOrder order = iota // the event may only add and widen columns
	earlier                   // it may have columns that were renamed or dropped since
	later                     // the table follows it in all respects
)

// maxClockError is how far the times of events may be out of order. Those of snapshots are from the worker's clock.
const maxClockError = time.Minute

// noteDroppedFields warns if fields of an earlier event are left out although its time is later. Only its position has
// made it an earlier one, and the log may have been reset.
func (w *writer) noteDroppedFields(s *shape, e *event) {
	if len(s.droppedFields) == 0 || logPlaceOf(e.envelope).Time <= w.source.Since.Time {
		return
	}

	w.task.status.warnOnce(w.name, toolkit.CodeOutOfOrder, "table %s has left out %.200s at offset %d of topic %s. The event's "+
		"position in the database's log is before a change of the columns, but its time is after it. If the log was "+
		"reset, wait a minute, and have the source load the table again (penstock connector snapshot)",
		w.name, strings.Join(s.droppedFields, ", "), e.origin.Offset, e.origin.Topic)
}

func (s *sourceSchema) orderOf(e *event) order {
	hasOtherEvents := s.table == severalTables || s.Topic != "" && s.Topic != e.origin.Topic
	if e.envelope.IsNull() || hasOtherEvents {
		return unknownOrder
	}
	place := logPlaceOf(e.envelope)

	// Positions are exact, but begin again when the log is reset or another server takes over.
	sign := cmp.Or(cmp.Compare(place.Time, s.Since.Time), cmp.Compare(place.File, s.Since.File))
	isClose := time.UnixMilli(place.Time).Sub(time.UnixMilli(s.Since.Time)).Abs() < maxClockError
	if isClose && place.File == s.Since.File && place.Position != s.Since.Position {
		sign = cmp.Compare(place.Position, s.Since.Position)
	}

	// The clock was set back, or the event is from before a reset of the log.
	isContradictory := sign < 0 && cmp.Or(cmp.Compare(place.File, s.Since.File), cmp.Compare(place.Position, s.Since.Position)) > 0

	switch {
	case place == logPlace{} || sign == 0 || isContradictory:
		return unknownOrder
	case sign < 0:
		return earlier
	}
	return later
}
