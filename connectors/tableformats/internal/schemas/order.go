package schemas

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// An event that lacks a column may come from after a DROP COLUMN, or from before an ADD COLUMN. Its place in the topic does
// not tell which: partitions are read in any order, a source repeats events after a crash, and dead letters are replayed.
// Only its place in the database's log does.

// SourceSchema is a property of the table. It says which columns the source's table has, and since when.
type SourceSchema struct {
	Columns []string        `json:"columns"`
	Topic   string          `json:"topic"`
	Since   rowops.LogPlace `json:"since"`

	Table string `json:"-"` // from a property of its own; see merged.go
}

// ReadSourceSchema returns what a table has noted about its source.
func ReadSourceSchema(t *tables.Table, s *settings.Settings) (source SourceSchema) {
	// If it is missing or damaged, no column is dropped.
	if json.Unmarshal([]byte(t.Properties()[progress.PropertyName("source-schema", s.Connector, t.Branch)]), &source) != nil {
		source = SourceSchema{}
	}
	source.Table = t.Properties()[sourceTableProperty(s, t.Branch)]
	return source
}

// Order is how an event relates to the source's schema that a table has noted.
type Order int

// The orders.
const (
	UnknownOrder Order = iota // the event may only add and widen columns
	earlier                   // it may have columns that were renamed or dropped since
	later                     // the table follows it in all respects
)

// maxClockError is how far the times of events may be out of order. Those of snapshots are from the worker's clock.
const maxClockError = time.Minute

// OrderOf returns how an event relates to the source's schema.
func (s *SourceSchema) OrderOf(e *rowops.Event) Order {
	hasOtherEvents := s.Table == SeveralTables || s.Topic != "" && s.Topic != e.Origin.Topic
	if e.Envelope.IsNull() || hasOtherEvents {
		return UnknownOrder
	}
	place := rowops.LogPlaceOf(e.Envelope)

	// Positions are exact, but begin again when the log is reset or another server takes over.
	sign := cmp.Or(cmp.Compare(place.Time, s.Since.Time), cmp.Compare(place.File, s.Since.File))
	isClose := time.UnixMilli(place.Time).Sub(time.UnixMilli(s.Since.Time)).Abs() < maxClockError
	if isClose && place.File == s.Since.File && place.Position != s.Since.Position {
		sign = cmp.Compare(place.Position, s.Since.Position)
	}

	// The clock was set back, or the event is from before a reset of the log.
	isContradictory := sign < 0 && cmp.Or(cmp.Compare(place.File, s.Since.File), cmp.Compare(place.Position, s.Since.Position)) > 0

	switch {
	case place == rowops.LogPlace{} || sign == 0 || isContradictory:
		return UnknownOrder
	case sign < 0:
		return earlier
	}
	return later
}
