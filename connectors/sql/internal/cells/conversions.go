package cells

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// A user may choose a column type that holds another kind of value than the source's column, such as uuid for a text.
// conversionOf lists the supported pairs. Each conversion defines how a value is written, and how verify reads it back.

var (
	errNoUUID       = errors.New("it is no UUID")
	errNoJSON       = errors.New("it is no JSON")
	errNoAddress    = errors.New("it is no IP address")
	errHasMonths    = errors.New("it has months or is too large, so it has no exact length")
	errSkippedTime  = errors.New("the clocks of its zone have skipped that time")
	errAmbiguousKey = errors.New("it is part of the key, and another value could become the same")
)

// conversion turns the values of a field into those of a column of another kind. Each part may be missing.
type conversion struct {
	// write returns the cell for a canonical text. Without it, the encoder writes the value as usual.
	write func(text []byte) ([]byte, error)

	// read replaces the usual decoder.
	read Decoder

	// form is the normal form in which both sides are compared.
	form tablescan.NormalForm
}

// conversionOf returns the conversion for a type and a column, or nil if there is none.
func conversionOf(d sqldb.Dialect, t *table.Type, c *Column) *conversion {
	const plainUUIDLength, uuidBytes = 32, 16

	switch k := t.Kind; {
	case k == table.String:
		return conversionOfText(d, t, c)

	case k == table.Bytes && c.Type == "uuid":
		return &conversion{write: writeUUID, read: Decoder(tablescan.AsPlainUUID.Normalizer())}
	case k == table.UUID && c.Kind == table.String && c.Size == plainUUIDLength:
		return &conversion{write: writePlainUUID, read: Decoder(tablescan.AsUUID.Normalizer())}
	case k == table.UUID && c.Kind == table.Bytes && c.Size == uuidBytes:
		return &conversion{read: readBinaryUUID}

	case k.IsInteger() && c.Kind == table.Duration:
		return &conversion{write: writeMicrosAsClock, read: readIntervalAsMicros}
	case k == table.Interval && c.Kind == table.Int64:
		return &conversion{write: writeIntervalAsMicros, read: readMicrosAsClock, form: tablescan.AsSeconds}
	case k == table.Interval && c.Kind == table.Time:
		return &conversion{write: writeIntervalAsClock, form: tablescan.AsSeconds}

	case k.IsNumber() && c.Kind == table.Float64 && k != table.Float32 && k != table.Float64:
		return &conversion{read: Decoder(tablescan.AsNumber.Normalizer())}
	case (k == table.Float32 || k == table.Float64) && c.Kind == table.Decimal:
		return &conversion{}
	case k == table.Timestamp && c.Kind == table.Date:
		return &conversion{}
	}
	return conversionOfZone(t, c)
}

func conversionOfText(d sqldb.Dialect, t *table.Type, c *Column) *conversion {
	switch length, _ := sourceLength(t); {
	case c.Type == "uuid" && length == hex.EncodedLen(len(uuid.UUID{})):
		return &conversion{write: writeUUID, form: tablescan.AsPlainUUID}
	case c.Type == "uuid":
		return &conversion{write: writeUUID, form: tablescan.AsUUID}
	case c.Kind == table.JSON:
		return &conversion{write: writeJSON, form: tablescan.AsJSON}
	case c.Type == "inet" && d == sqldb.PostgreSQL:
		return &conversion{write: writeAddress, form: tablescan.AsAddress}
	case c.Kind == table.Int64, c.Kind == table.Decimal:
		return &conversion{form: tablescan.AsNumber}
	case c.Kind.HasDate():
		return &conversion{form: tablescan.AsTime}
	}
	return nil
}

// conversionOfZone returns the conversion between local times and instants. It returns nil if the column has no time
// zone of its own, or if the types need no such conversion.
func conversionOfZone(t *table.Type, c *Column) *conversion {
	if c.Zone == nil || !t.Kind.HasDate() || !c.Kind.HasDate() || (t.Kind == table.Instant) == (c.Kind == table.Instant) {
		return nil
	}

	shifted := &conversion{read: func(dst, stored []byte) []byte {
		switch at, _, err := table.ParseTimestamp(string(stored)); {
		case err != nil || at.Equal(table.Infinity) || at.Equal(table.NegativeInfinity):
			return append(dst, stored...)
		case t.Kind == table.Instant:
			return tablescan.AppendTime(dst, t, withZone(at, c.Zone).UTC())
		default:
			return tablescan.AppendTime(dst, t, withZone(at.In(c.Zone), time.UTC))
		}
	}}

	if t.Kind == table.Instant {
		shifted.form = tablescan.AsClockIn + tablescan.NormalForm(c.Zone.String())
	}
	return shifted
}

// withZone returns the time in zone that has the same wall clock reading as t.
func withZone(t time.Time, zone *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone)
}

// NormalFormOf returns the form in which the values of a type are compared with those of a column, or "".
func NormalFormOf(d sqldb.Dialect, t *table.Type, c *Column) tablescan.NormalForm {
	if found := conversionOf(d, t, c); found != nil {
		return found.form
	}
	return ""
}

// decoder returns the decoder of a converted column.
func (c *conversion) decoder(t *table.Type) Decoder {
	read, normalize := c.read, c.form.NormalizerWith(t.Details)
	if read == nil {
		read = func(dst, stored []byte) []byte { return tablescan.AppendText(dst, t, stored) }
	}

	if normalize == nil {
		return read
	}
	return func(dst, stored []byte) []byte { return normalize(dst, read(nil, stored)) }
}

// converter is a conversion within an encoder.
type converter struct {
	*conversion
	from      *table.Type
	normalize tablescan.Normalizer // nil unless the field is in the key, and has a normal form
}

// useConversion sets the encoder's conversion, if the type that a user has chosen for the column needs one.
func (e *Encoder) useConversion() {
	from := table.TypeOf(e.field.Schema)
	found := conversionOf(e.dialect, from, e.column)
	if found == nil {
		return
	}

	e.converter = &converter{conversion: found, from: from}
	if e.field.IsKey {
		e.converter.normalize = found.form.Normalizer()
	}
	if from.Kind.HasDate() {
		e.zone = cmp.Or(e.column.Zone, e.zone)
	}
}

// appendConverted is like appendValue, and applies the encoder's conversion.
func (e *Encoder) appendConverted(dst []byte, v connectapi.Value) ([]byte, error) {
	c := e.converter
	if c == nil || c.write == nil && c.normalize == nil {
		return e.appendValue(dst, v)
	}

	text := tablescan.AppendValue(nil, c.from, v)
	if c.normalize != nil && !bytes.Equal(c.normalize(nil, text), text) {
		return nil, fmt.Errorf("%w. Write it as %s", errAmbiguousKey, c.normalize(nil, text))
	}

	if c.write == nil {
		return e.appendValue(dst, v)
	}

	cell, err := c.write(text)
	return append(dst, cell...), err
}

func writeUUID(text []byte) ([]byte, error) {
	cell := tablescan.AsUUID.Normalizer()(nil, text)
	if !isUsualUUID(cell) || new(uuid.UUID).UnmarshalText(cell) != nil {
		return nil, errNoUUID
	}
	return cell, nil
}

func writePlainUUID(text []byte) ([]byte, error) {
	return tablescan.AsPlainUUID.Normalizer()(nil, text), nil
}

func readBinaryUUID(dst, stored []byte) []byte {
	return tablescan.AsUUID.Normalizer()(dst, hex.AppendEncode(nil, stored))
}

func writeJSON(text []byte) ([]byte, error) {
	if !json.Valid(text) {
		return nil, errNoJSON
	}
	return text, nil
}

func writeAddress(text []byte) ([]byte, error) {
	address, _, _ := strings.Cut(string(text), "/")
	if _, err := netip.ParseAddr(address); err != nil {
		return nil, errNoAddress
	}
	return text, nil
}

func writeMicrosAsClock(text []byte) ([]byte, error) {
	micros, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		return nil, errTooLarge
	}
	return table.AppendClock(nil, micros, time.Microsecond), nil
}

func writeIntervalAsMicros(text []byte) ([]byte, error) {
	micros, isExact := tablescan.IntervalMicros(text)
	if !isExact {
		return nil, errHasMonths
	}
	return strconv.AppendInt(nil, micros, 10), nil
}

func writeIntervalAsClock(text []byte) ([]byte, error) {
	micros, err := writeIntervalAsMicros(text)
	if err != nil {
		return nil, err
	}
	return writeMicrosAsClock(micros)
}

// These columns are read with the opposite conversion.
var readIntervalAsMicros, readMicrosAsClock = asDecoder(writeIntervalAsMicros), asDecoder(writeMicrosAsClock)

// asDecoder returns a decoder that applies convert. A value that convert refuses stays unchanged.
func asDecoder(convert func([]byte) ([]byte, error)) Decoder {
	return func(dst, stored []byte) []byte {
		if text, err := convert(stored); err == nil {
			stored = text
		}
		return append(dst, stored...)
	}
}

var integerBits = map[string]int{"tinyint": 8, "smallint": 16, "mediumint": 24, "int": 32, "integer": 32, "bigint": 64}

// checkRange returns an error if a cell is too large for its column. The database would refuse it too, but not say in which row.
func (e *Encoder) checkRange(cell []byte) (err error) {
	c := e.column
	name, isUnsigned := strings.CutSuffix(c.Type, " unsigned")

	switch bits := integerBits[name]; {
	case e.dialect == sqldb.SQLite:
	case bits > 0 && isUnsigned:
		_, err = strconv.ParseUint(strings.TrimPrefix(string(cell), "+"), 10, bits)
	case bits > 0:
		_, err = strconv.ParseInt(string(cell), 10, bits)
	case c.Kind == table.Bool:
		_, err = strconv.ParseBool(string(cell))
	case c.Kind == table.Decimal && c.Size > 0 && !bytes.ContainsAny(cell, "nN"):
		wholeDigits := c.Size - max(c.Scale, 0)
		if strings.Contains(c.Declaration, ",-") { // otherwise -1 stands for no scale
			wholeDigits = c.Size - c.Scale
		}
		if digits, exponent := appendDigits(nil, cell); len(digits) > 0 && len(digits)+exponent > wholeDigits {
			return errTooLarge
		}
	case c.Kind == table.String && c.Size >= 0 && strings.Contains(c.Type, "char"):
		if len(cell) > c.Size && utf8.RuneCount(bytes.TrimRight(cell, " ")) > c.Size {
			return errors.New("it is too long")
		}
	}

	if err != nil {
		return errors.New("it is out of the column's range")
	}
	return nil
}
