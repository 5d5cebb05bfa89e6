package tablescan

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/table"
)

// NormalForm defines which texts are the same value after a target has converted them. A text that has become jsonb,
// for example, has lost its spaces. Both sides of a comparison bring their canonical texts into that form. A text that
// has no such form stays as it is.
type NormalForm string

// The normal forms.
const (
	AsJSON      NormalForm = "json"
	AsNumber    NormalForm = "number"
	AsUUID      NormalForm = "uuid"       // in lower case, with hyphens
	AsPlainUUID NormalForm = "plain-uuid" // in lower case, without hyphens
	AsAddress   NormalForm = "address"    // of IPv4 or IPv6
	AsTime      NormalForm = "time"       // a date or a timestamp, in UTC
	AsSeconds   NormalForm = "seconds"    // an interval whose days have 24 hours

	// AsClockIn is followed by the name of a time zone. Two instants are equal if a clock there shows the same.
	AsClockIn NormalForm = "clock:"
)

// Normalizer appends the normal form of a canonical text.
type Normalizer func(dst, text []byte) []byte

var normalizers = map[NormalForm]Normalizer{
	AsNumber:    appendNormalNumber,
	AsUUID:      appendNormalUUID,
	AsPlainUUID: appendPlainUUID,
	AsAddress:   appendNormalAddress,
	AsTime:      timeNormalizer(time.UTC),
	AsSeconds:   appendNormalSeconds,
}

// Normalizer returns the function for the form. It returns nil if the form is empty or not known.
func (f NormalForm) Normalizer() Normalizer { return f.NormalizerWith(0) }

// NormalizerWith is like Normalizer for a column that keeps some details of the converted values.
func (f NormalForm) NormalizerWith(kept table.Details) Normalizer {
	if f == AsJSON {
		return func(dst, text []byte) []byte { return appendDocument(dst, text, kept) }
	}
	if name, isClock := strings.CutPrefix(string(f), string(AsClockIn)); isClock {
		if zone, err := time.LoadLocation(name); err == nil {
			return timeNormalizer(zone)
		}
	}
	return normalizers[f]
}

var plainDecimal = regexp.MustCompile(`^(?:\+|(-))?0*(\d*)(\.\d*)?$`)

func appendNormalNumber(dst, text []byte) []byte {
	parts := plainDecimal.FindSubmatch(text)
	if parts == nil || !bytes.ContainsAny(text, "0123456789") {
		if number, err := strconv.ParseFloat(string(text), 64); err == nil && bytes.ContainsAny(text, "eE") {
			return appendNormalNumber(dst, strconv.AppendFloat(nil, number, 'f', -1, 64))
		}
		return append(dst, text...)
	}

	sign, whole, fraction := parts[1], parts[2], trimFraction(parts[3])
	if len(whole)+len(fraction) == 0 {
		sign = nil
	}
	return fmt.Appendf(dst, "%s%s%s", sign, cmp.Or(string(whole), "0"), fraction)
}

var uuidText = regexp.MustCompile(`^\{?([0-9a-f]{8})-?([0-9a-f]{4})-?([0-9a-f]{4})-?([0-9a-f]{4})-?([0-9a-f]{12})\}? *$`)

func appendUUID(dst, text []byte, separator string) []byte {
	if parts := uuidText.FindSubmatch(bytes.ToLower(text)); parts != nil {
		text = bytes.Join(parts[1:], []byte(separator))
	}
	return append(dst, text...)
}

func appendNormalUUID(dst, text []byte) []byte { return appendUUID(dst, text, "-") }

func appendPlainUUID(dst, text []byte) []byte { return appendUUID(dst, text, "") }

func appendNormalAddress(dst, text []byte) []byte {
	if address, err := netip.ParseAddr(string(text)); err == nil {
		return address.AppendTo(dst)
	}
	switch network, err := netip.ParsePrefix(string(text)); {
	case err != nil:
		return append(dst, text...)
	case network.IsSingleIP():
		return network.Addr().AppendTo(dst)
	default:
		return network.AppendTo(dst)
	}
}

// timeNormalizer returns a normalizer that picks one of the instants at which a clock in a zone shows the same.
func timeNormalizer(zone *time.Location) Normalizer {
	return func(dst, text []byte) []byte {
		t, _, err := table.ParseTimestamp(string(text))
		if err != nil || t.Equal(table.Infinity) || t.Equal(table.NegativeInfinity) {
			return append(dst, text...)
		}
		t = t.In(zone)
		t = time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone)
		return append(table.AppendTimestamp(dst, t.UTC()), 'Z')
	}
}

func appendNormalSeconds(dst, text []byte) []byte {
	micros, isExact := IntervalMicros(text)
	if !isExact {
		return append(dst, text...)
	}
	return appendInterval(dst, table.AppendClock(nil, micros, time.Microsecond))
}

// intervalWithoutMonths matches such a canonical text, if its microseconds fit into 64 bits.
var intervalWithoutMonths = regexp.MustCompile(`^P0M(-?\d{1,7})DT(-?\d{1,12})\.?(\d{0,6})S$`)

// IntervalMicros returns the length of an interval, in which a day has 24 hours. An interval with months has no exact length.
func IntervalMicros(text []byte) (_ int64, isExact bool) {
	parts := intervalWithoutMonths.FindStringSubmatch(string(appendInterval(nil, text)))
	if parts == nil {
		return 0, false
	}

	days, _ := strconv.ParseInt(parts[1], 10, 64)
	micros, _ := strconv.ParseInt(parts[2]+(parts[3] + "000000")[:6], 10, 64)
	return days*(24*time.Hour).Microseconds() + micros, true
}
