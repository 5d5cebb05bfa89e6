package columntypes

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"math"
	"net/netip"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

const day = 24 * time.Hour

var errTooLong = errors.New("it is too long")

// AppendValue appends the encoded value for a text like those of [table.Type.AppendText]. It returns an error if the
// type would cut or round the value. The error does not have the value.
func (t *Type) AppendValue(dst []byte, text string) ([]byte, error) {
	switch k := t.Kind; {
	case k.IsInteger():
		return t.appendInteger(dst, text)
	case k == table.Decimal:
		return t.appendDecimal(dst, text)
	case k.IsNumber():
		return t.appendFloat(dst, text)
	case k.HasDate():
		return t.appendTime(dst, text)
	case isClock(k):
		return t.appendClock(dst, text)

	case k == table.Bool:
		isTrue, err := strconv.ParseBool(text)
		if err != nil {
			return nil, errors.New("it is neither 0 nor 1")
		}
		return connectapi.AppendBool(dst, isTrue), nil

	case k == table.Bytes:
		if t.size >= 0 && hex.DecodedLen(len(text)) > t.size {
			return nil, errTooLong
		}
		return hex.AppendDecode(dst, []byte(text))

	case k == table.UUID:
		usual := tablescan.AsUUID.Normalizer()(nil, []byte(text))
		if id, err := uuid.Parse(string(usual)); err != nil || id.String() != string(usual) {
			return nil, errors.New("it is no UUID")
		}
		return append(dst, usual...), nil
	}
	return append(dst, text...), t.checkText(text)
}

func (t *Type) checkText(text string) error {
	switch {
	case !utf8.ValidString(text):
		return errors.New("it is no UTF-8")
	case t.size >= 0 && utf8.RuneCountInString(text) > t.size:
		return errTooLong
	case t.Kind == table.JSON && !json.Valid([]byte(text)):
		return errors.New("it is no JSON")
	case t.name == "inet":
		address, _, _ := strings.Cut(text, "/")
		if _, err := netip.ParseAddr(address); err != nil {
			return errors.New("it is no IP address")
		}
	}
	return nil
}

// resolution returns the smallest difference between two times of the type.
func (t *Type) resolution() time.Duration {
	switch {
	case t.Kind == table.Date:
		return day
	case t.size < 0:
		return time.Microsecond
	}
	return time.Second / time.Duration(math.Pow10(t.size))
}

func (t *Type) appendTime(dst []byte, text string) ([]byte, error) {
	const maxYear = 290_000 // its microseconds fit into 64 bits

	switch at, _, err := table.ParseTimestamp(text); {
	case err != nil:
		return nil, err
	case at.Year() < -maxYear || at.Year() > maxYear:
		return nil, errors.New("it is infinite or too distant")
	case !at.Truncate(t.resolution()).Equal(at):
		return nil, errRounded
	case t.Kind == table.Instant:
		return append(table.AppendTimestamp(dst, at), 'Z'), nil
	default:
		return connectapi.AppendInt(dst, at.UnixMicro()/t.Unit.Microseconds()), nil
	}
}

func (t *Type) appendClock(dst []byte, text string) ([]byte, error) {
	micros, err := microsOf(text)
	switch {
	case err != nil:
		return nil, err
	case micros%t.resolution().Microseconds() != 0:
		return nil, errRounded
	case t.Kind == table.Time && !table.IsTimeOfDay(micros, time.Microsecond):
		return nil, errors.New("it is no time of day")
	}
	return connectapi.AppendInt(dst, micros), nil
}

// microsOf returns the length of an interval, or of a text such as 25:00:00.5.
func microsOf(text string) (int64, error) {
	_, fraction, _ := strings.Cut(text, ".")
	if len(strings.TrimRight(fraction, "0S")) > maxSecondsDigits {
		return 0, errRounded
	}

	micros, isExact := tablescan.IntervalMicros([]byte(text))
	if !isExact || !strings.ContainsAny(text, "0123456789") {
		return 0, errors.New("it is no exact length of time")
	}
	return micros, nil
}
