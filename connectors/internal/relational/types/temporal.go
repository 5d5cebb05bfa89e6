package types

import (
	"fmt"
	"math"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// TimeMode is a value of time.precision.mode. In its methods, digits is the column's number of digits after the point.
// Only TimeStructured accepts dates that are not valid.
type TimeMode int

// These are the modes for temporal columns.
const (
	TimeAdaptiveMicroseconds TimeMode = iota
	TimeConnect
	TimeMicroseconds
	TimeNanoseconds
	TimeISOString
	TimeStructured

	// TimeAdaptive is only for databases whose times are times of day, so ParseTimeMode does not return it.
	TimeAdaptive
)

// ParseTimeMode returns the mode that Debezium calls word. An empty word means adaptive_time_microseconds.
func ParseTimeMode(word string) (TimeMode, error) {
	return parseMode[TimeMode]("time.precision.mode", word,
		"adaptive_time_microseconds", "connect", "microseconds", "nanoseconds", "isostring", "structured")
}

// DateSchema begins the schema of a date.
func (m TimeMode) DateSchema() *connectapi.Builder {
	switch m {
	case TimeConnect:
		return connectapi.NewDate()
	case TimeISOString:
		return Semantic(connectapi.TypeString, "time.IsoDate")
	case TimeStructured:
		return structuredDateSchema()
	default:
		return Semantic(connectapi.TypeInt32, "time.Date")
	}
}

// AppendDate appends the date of t.
func (m TimeMode) AppendDate(dst []byte, t DateTime) []byte {
	switch m {
	case TimeISOString:
		dst, start := BeginBytes(dst)
		return EndBytes(append(appendISODate(dst, t), 'Z'), start)
	case TimeStructured:
		return appendStructuredDate(dst, t)
	default:
		return connectapi.AppendInt(dst, t.days())
	}
}

// TimeSchema begins the schema of a time, which may be negative or longer than a day.
func (m TimeMode) TimeSchema() *connectapi.Builder {
	switch m {
	case TimeConnect:
		return connectapi.NewTime()
	case TimeNanoseconds:
		return Semantic(connectapi.TypeInt64, "time.NanoTime")
	case TimeISOString:
		return Semantic(connectapi.TypeString, "time.IsoTime")
	case TimeStructured:
		return structuredDurationSchema()
	default:
		return Semantic(connectapi.TypeInt64, "time.MicroTime")
	}
}

// AppendTime appends a time. The error wraps [ErrOutOfRange].
func (m TimeMode) AppendTime(dst []byte, d time.Duration, digits int) ([]byte, error) {
	needsTimeOfDay := m == TimeConnect || m == TimeISOString
	if needsTimeOfDay && (d < 0 || d >= day) {
		return nil, fmt.Errorf("%w: %v is not a time of day; use time.precision.mode=microseconds", ErrOutOfRange, d)
	}

	switch m {
	case TimeConnect:
		return connectapi.AppendInt(dst, d.Milliseconds()), nil
	case TimeNanoseconds:
		return connectapi.AppendInt(dst, d.Nanoseconds()), nil
	case TimeISOString:
		dst, start := BeginBytes(dst)
		return EndBytes(append(appendISOClock(dst, d, ShortestFraction), 'Z'), start), nil
	case TimeStructured:
		return appendStructuredDuration(dst, d, digits), nil
	default:
		return connectapi.AppendInt(dst, d.Microseconds()), nil
	}
}

// TimeOfDaySchema begins the schema of a time from 00:00:00 to 24:00:00.
func (m TimeMode) TimeOfDaySchema(digits int) *connectapi.Builder {
	if m == TimeAdaptive && m.adaptsToMilliseconds(digits) {
		return Semantic(connectapi.TypeInt32, "time.Time")
	}
	return m.TimeSchema()
}

// AppendTimeOfDay appends a time from 00:00:00 to 24:00:00. As a string, the latter becomes 00:00:00Z.
func (m TimeMode) AppendTimeOfDay(dst []byte, d time.Duration, digits int) ([]byte, error) {
	switch {
	case m == TimeConnect, m == TimeAdaptive && m.adaptsToMilliseconds(digits):
		return connectapi.AppendInt(dst, d.Milliseconds()), nil
	case m == TimeISOString:
		return m.AppendTime(dst, d%day, digits)
	default:
		return m.AppendTime(dst, d, digits)
	}
}

// adaptsToMilliseconds reports whether the mode chooses the unit by the column, and milliseconds are enough for it.
func (m TimeMode) adaptsToMilliseconds(digits int) bool {
	return (m == TimeAdaptive || m == TimeAdaptiveMicroseconds) && digits <= 3
}

// TimestampSchema begins the schema of a date and time without a time zone.
func (m TimeMode) TimestampSchema(digits int) *connectapi.Builder {
	switch {
	case m == TimeConnect:
		return connectapi.NewTimestamp()
	case m == TimeNanoseconds:
		return Semantic(connectapi.TypeInt64, "time.NanoTimestamp")
	case m == TimeISOString:
		return Semantic(connectapi.TypeString, "time.IsoTimestamp")
	case m == TimeStructured:
		return structuredTimestampSchema()
	case m.adaptsToMilliseconds(digits):
		return Semantic(connectapi.TypeInt64, "time.Timestamp")
	default:
		return Semantic(connectapi.TypeInt64, "time.MicroTimestamp")
	}
}

// AppendTimestamp appends a date and time as if they were in UTC. The error wraps [ErrOutOfRange].
func (m TimeMode) AppendTimestamp(dst []byte, t DateTime, digits int) ([]byte, error) {
	switch {
	case m == TimeISOString:
		return appendISOTimestamp(dst, t, ShortestFraction), nil
	case m == TimeStructured:
		return appendStructuredTimestamp(dst, t, digits), nil
	case m == TimeConnect, m.adaptsToMilliseconds(digits):
		return connectapi.AppendInt(dst, t.days()*day.Milliseconds()+t.Clock.Milliseconds()), nil
	}

	micros := t.micros()
	if m != TimeNanoseconds {
		return connectapi.AppendInt(dst, micros), nil
	}

	if micros < math.MinInt64/1000 || micros > math.MaxInt64/1000 {
		return nil, fmt.Errorf("%w: nanoseconds reach from 1677 to 2262; use time.precision.mode=microseconds",
			ErrOutOfRange)
	}
	return connectapi.AppendInt(dst, micros*1000), nil
}

// ZonedSchema begins the schema of an instant.
func (m TimeMode) ZonedSchema() *connectapi.Builder {
	if m == TimeStructured {
		return structuredZonedSchema()
	}
	return Semantic(connectapi.TypeString, "time.ZonedTimestamp")
}

// AppendZoned appends an instant that is given in UTC.
func (m TimeMode) AppendZoned(dst []byte, t DateTime, digits int) []byte {
	if m == TimeStructured {
		return appendStructuredZoned(dst, t, digits)
	}
	return appendISOTimestamp(dst, t, digits)
}
