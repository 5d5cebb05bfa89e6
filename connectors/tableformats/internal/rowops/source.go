package rowops

import (
	"cmp"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// LogPlace is where an event is in the log of its database. It is zero if the event does not say.
type LogPlace struct {
	Time     int64  `json:"time"` // in milliseconds; MariaDB's are whole seconds
	File     string `json:"file,omitempty"`
	Position int64  `json:"position,omitempty"`
}

// LogPlaceOf returns the place in the field source of an envelope.
func LogPlaceOf(envelope connectapi.Value) (place LogPlace) {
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
	place.File, _ = TextAt(source, []string{"file"})
	place.Time, place.Position = number("ts_ms"), cmp.Or(number("pos"), number("lsn"))
	return place
}

// SnapshotMark returns what the source says about the event's place in a snapshot, such as "first" or "incremental".
func (e *Event) SnapshotMark() string {
	mark, _ := TextAt(e.Envelope, []string{"source", "snapshot"})
	return mark
}

// MayBeginSnapshot reports whether an event can be the first one of a snapshot of its table.
func (e *Event) MayBeginSnapshot() bool {
	if !e.IsRead {
		return false
	}
	mark := e.SnapshotMark()
	return mark == "incremental" || strings.HasPrefix(mark, "first")
}
