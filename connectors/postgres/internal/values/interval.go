package values

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

var (
	errInfiniteInterval = errors.New("the interval is infinite, which no interval.handling.mode can hold")

	// ErrLongInterval means that an interval can only be sent as a string.
	ErrLongInterval = errors.New("the interval is too long for microseconds; use interval.handling.mode=string")
)

// interval has the parts that PostgreSQL prints. Each may be negative.
type interval struct {
	years, months, days, hours int64
	rest                       time.Duration // less than an hour
}

func (o *Options) intervalMapping() mapping {
	if o.isIntervalString {
		return semantic(connectapi.TypeString, "time.Interval", appendIntervalString).withZero("00:00:00")
	}
	return semantic(connectapi.TypeInt64, "time.MicroDuration", appendIntervalMicros)
}

// parseInterval reads a text such as "1 year -2 mons +3 days 04:05:06.78".
func parseInterval(text []byte) (v interval, err error) {
	const maxDigits = 10
	if isInfinite(text) {
		return v, errInfiniteInterval
	}

	s := scanner{rest: text}
	for hasPart := true; hasPart; hasPart = s.skip(' ') {
		sign := s.sign()
		n := sign * s.number(maxDigits)

		switch {
		case s.skipWord(" years") || s.skipWord(" year"):
			v.years = n
		case s.skipWord(" mons") || s.skipWord(" mon"):
			v.months = n
		case s.skipWord(" days") || s.skipWord(" day"):
			v.days = n
		default:
			v.hours, v.rest = n, time.Duration(sign)*s.minutesAndSeconds()
		}
	}

	if !s.isComplete() {
		return v, errMalformed
	}
	return v, nil
}

func appendIntervalMicros(dst, text []byte) ([]byte, error) {
	const (
		secondsPerMonth = 365.25 / 12 * 86400
		microsPerSecond = 1_000_000
	)

	v, err := parseInterval(text)
	if err != nil {
		return nil, err
	}

	seconds := (v.years*12+v.months)*secondsPerMonth + (v.days*24+v.hours)*3600 + int64(v.rest/time.Second)
	if max(seconds, -seconds) >= math.MaxInt64/microsPerSecond {
		return nil, ErrLongInterval
	}
	return connectapi.AppendInt(dst, seconds*microsPerSecond+(v.rest%time.Second).Microseconds()), nil
}

// appendIntervalString appends a string such as P1Y-2M3DT4H5M6.78S.
func appendIntervalString(dst, text []byte) ([]byte, error) {
	v, err := parseInterval(text)
	if err != nil {
		return nil, err
	}

	dst, start := types.BeginBytes(dst)
	dst = strconv.AppendInt(append(dst, 'P'), v.years, 10)
	dst = strconv.AppendInt(append(dst, 'Y'), v.months, 10)
	dst = strconv.AppendInt(append(dst, 'M'), v.days, 10)
	dst = strconv.AppendInt(append(dst, "DT"...), v.hours, 10)
	dst = strconv.AppendInt(append(dst, 'H'), int64(v.rest/time.Minute), 10)

	dst = strconv.AppendFloat(append(dst, 'M'), (v.rest % time.Minute).Seconds(), 'f', maxTimeDigits, 64)
	dst = bytes.TrimSuffix(bytes.TrimRight(dst, "0"), []byte("."))
	return types.EndBytes(append(dst, 'S'), start), nil
}
