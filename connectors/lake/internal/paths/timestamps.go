package paths

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
)

// extractor returns the time of a record. An error is the record's fault.
type extractor func(r *connectapi.Record) (time.Time, error)

// timeLayouts are the forms of ISO 8601 that a field may have. A time without a zone is in UTC.
var timeLayouts = []string{
	time.RFC3339Nano, "2006-01-02T15:04:05.999999999", "2006-01-02 15:04:05.999999999",
}

func newExtractor(c *config.Settings, zone *time.Location, now func() time.Time) (extractor, error) {
	if c.UsesEventTime() {
		return recordTime, nil
	}

	switch config.Class(c.Extractor, "TimestampExtractor") {
	case "wallclock":
		return func(*connectapi.Record) (time.Time, error) { return now(), nil }, nil
	case "record":
		return recordTime, nil
	case "recordfield":
		if c.TimestampField == "" {
			return nil, connectapi.ConfigErrorf("timestamp.field", "is needed by the RecordField extractor")
		}
		field := newFieldPath(c.TimestampField)
		return func(r *connectapi.Record) (time.Time, error) { return field.time(r, zone) }, nil
	}
	return nil, connectapi.ConfigErrorf("timestamp.extractor",
		"%q is none of Wallclock, Record and RecordField", c.Extractor)
}

func recordTime(r *connectapi.Record) (time.Time, error) {
	if r.Time.IsZero() {
		return r.Time, errors.New("timestamp.extractor=Record: the record has no time")
	}
	return r.Time, nil
}

// time returns the time in a field of a record's value.
func (p fieldPath) time(r *connectapi.Record, zone *time.Location) (t time.Time, err error) {
	v, err := p.find(r.Value)
	if err == nil {
		t, err = timeOf(v, zone)
	}
	if err != nil {
		return t, fmt.Errorf("timestamp.field %s: %w", p.name, err)
	}
	return t, nil
}

// timeOf returns the time that a value stands for. A string has ISO 8601, or the milliseconds since 1970.
// A date is the same in every zone, so it stands for the beginning of that day in the zone of the folders.
func timeOf(v connectapi.Value, zone *time.Location) (time.Time, error) {
	if v.IsNull() {
		return time.Time{}, errors.New("is null")
	}
	if n, err := v.Int64(); err == nil {
		return timeOfInteger(v.Schema(), n, zone).UTC(), nil
	}

	text, err := v.Text()
	if err != nil {
		return time.Time{}, fmt.Errorf("%s is neither a time nor an integer nor a string", v.Schema())
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return time.UnixMilli(n).UTC(), nil
	}
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	if date, err := time.Parse(time.DateOnly, text); err == nil {
		return startOfDay(date, zone), nil
	}
	return time.Time{}, fmt.Errorf("%.50q is no time in ISO 8601", text)
}

// startOfDay returns when a date begins in a zone.
func startOfDay(date time.Time, zone *time.Location) time.Time {
	year, month, day := date.Date()
	start := time.Date(year, month, day, 0, 0, 0, 0, zone)
	if start.Day() != day { // the clock has skipped midnight
		_, start = start.ZoneBounds()
	}
	return start
}

// timeOfInteger returns the time of an integer. It counts milliseconds unless its schema, which may be nil, says otherwise.
func timeOfInteger(s *connectapi.Schema, n int64, zone *time.Location) time.Time {
	if s == nil || s.Name() == "" {
		return time.UnixMilli(n)
	}

	switch t := table.TypeOf(s); t.Kind {
	case table.Date:
		return startOfDay(t.TimeAt(n), zone)
	case table.Timestamp, table.Instant:
		return t.TimeAt(n)
	}
	return time.UnixMilli(n)
}
