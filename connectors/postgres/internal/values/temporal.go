package values

import (
	"math"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

const day = 24 * time.Hour

// Dates reach to the year 5874897, and timestamps to 294276.
const (
	dateYearDigits      = 7
	timestampYearDigits = 6
)

// These are the dates that Debezium's stream has for infinite ones. The first two come from an overflow, which is why
// both are in the past.
var (
	infiniteDates = map[string]types.DateTime{
		"infinity":  {Year: -5877611, Month: 6, Day: 21},
		"-infinity": {Year: -5877611, Month: 6, Day: 22},
	}
	infiniteTimestamps = map[string]types.DateTime{
		"infinity":  types.DateTimeOf(time.UnixMicro(9223372036825200000)),
		"-infinity": types.DateTimeOf(time.UnixMicro(-9223372036832400000)),
	}
)

func isInfinite(text []byte) bool {
	return string(text) == "infinity" || string(text) == "-infinity"
}

// checkInfinite returns nil if a text is an infinite date that is to be sent as Debezium sends it.
func (o *Options) checkInfinite(text []byte) error {
	switch {
	case !isInfinite(text):
		return errMalformed
	case o.infinity == infinityAsNull:
		return errBecomesNull
	case o.infinity == infinityFails:
		return ErrInfiniteDate
	default:
		return nil
	}
}

func (o *Options) dateMapping() mapping {
	return mapping{schema: o.time.DateSchema(), encode: o.appendDate}.withZero("1970-01-01")
}

func (o *Options) appendDate(dst, text []byte) ([]byte, error) {
	s := scanner{rest: text}
	t := s.date(dateYearDigits)
	s.era(&t)

	if !s.isComplete() {
		if err := o.checkInfinite(text); err != nil {
			return nil, err
		}
		t = infiniteDates[string(text)]
	}
	return o.time.AppendDate(dst, t), nil
}

func (o *Options) timeMapping(digits int) mapping {
	encode := func(dst, text []byte) ([]byte, error) {
		s := scanner{rest: text}
		clock := s.clock()
		if !s.isComplete() {
			return nil, errMalformed
		}
		return o.time.AppendTimeOfDay(dst, clock, digits)
	}
	return mapping{schema: o.time.TimeOfDaySchema(digits), encode: encode}.withZero("00:00:00")
}

// appendZonedTime appends a time with an offset as the time in UTC.
func appendZonedTime(dst, text []byte) ([]byte, error) {
	s := scanner{rest: text}
	clock := s.clock()
	offset := s.offset()
	if !s.isComplete() {
		return nil, errMalformed
	}
	return types.TimeISOString.AppendTimeOfDay(dst, (clock-offset)%day+day, maxTimeDigits)
}

func (o *Options) timestampMapping(digits int) mapping {
	encode := func(dst, text []byte) ([]byte, error) {
		s := scanner{rest: text}
		t := s.timestamp()
		s.era(&t)
		if !s.isComplete() {
			return o.appendInfiniteTimestamp(dst, text, digits)
		}
		return o.appendFiniteTimestamp(dst, t, digits)
	}
	return mapping{schema: o.time.TimestampSchema(digits), encode: encode}.withZero("1970-01-01 00:00:00")
}

func (o *Options) appendFiniteTimestamp(dst []byte, t types.DateTime, digits int) ([]byte, error) {
	dst, err := o.time.AppendTimestamp(dst, t, digits)
	if err != nil {
		return dst, err
	}
	if t.Year > lastExactYear && o.refuses(farYearRisk) {
		return nil, farYearRisk
	}
	return dst, o.ifExact(t.Year > lastExactYear, errInexact)
}

func (o *Options) appendInfiniteTimestamp(dst, text []byte, digits int) ([]byte, error) {
	if err := o.checkInfinite(text); err != nil {
		return nil, err
	}

	switch {
	case o.time != types.TimeNanoseconds:
		return o.time.AppendTimestamp(dst, infiniteTimestamps[string(text)], digits)
	case text[0] == '-':
		return connectapi.AppendInt(dst, math.MinInt64), nil
	default:
		return connectapi.AppendInt(dst, math.MaxInt64), nil
	}
}

func (o *Options) zonedTimestampMapping(digits int) mapping {
	return mapping{
		schema: o.time.ZonedSchema(),
		encode: func(dst, text []byte) ([]byte, error) { return o.appendZonedTimestamp(dst, text, digits) },
		zero:   connectapi.AppendString(nil, "1970-01-01T00:00:00Z"),
	}
}

func (o *Options) appendZonedTimestamp(dst, text []byte, digits int) ([]byte, error) {
	s := scanner{rest: text}
	t := s.timestamp()
	offset := s.offset()
	s.era(&t)
	if !s.isComplete() {
		return connectapi.AppendBytes(dst, text), o.checkInfinite(text)
	}

	if offset != 0 {
		t = types.DateTimeOf(t.Time().Add(-offset))
	}
	return o.appendFiniteInstant(dst, t, digits)
}

// appendFiniteInstant asks for the original of the one instant that sinks take for infinity.
func (o *Options) appendFiniteInstant(dst []byte, t types.DateTime, digits int) ([]byte, error) {
	looksInfinite := t.Year > lastExactYear && t == infiniteTimestamps["infinity"]
	return o.time.AppendZoned(dst, t, digits), o.ifExact(looksInfinite, errInexact)
}
