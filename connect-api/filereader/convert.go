package filereader

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The names of the logical types that Kafka Connect lacks. Sinks know them from Debezium.
const (
	localTimestampName = "io.debezium.time.MicroTimestamp"
	zonedTimestampName = "io.debezium.time.ZonedTimestamp"
	microTimeName      = "io.debezium.time.MicroTime"
	jsonName           = "io.debezium.data.Json"
)

func logical(t connectapi.Type, name string) *connectapi.Schema {
	return connectapi.NewSchema(t).Name(name).Version(1).Optional().MustBuild()
}

var (
	dateSchema           = connectapi.NewDate().Optional().MustBuild()
	timeSchema           = connectapi.NewTime().Optional().MustBuild()
	timestampSchema      = connectapi.NewTimestamp().Optional().MustBuild()
	microTimeSchema      = logical(connectapi.TypeInt64, microTimeName)
	localTimestampSchema = logical(connectapi.TypeInt64, localTimestampName)
	zonedTimestampSchema = logical(connectapi.TypeString, zonedTimestampName)
	jsonSchema           = logical(connectapi.TypeString, jsonName)

	// emptySchema is that of a column without values. It is optional text, but [Merge] knows its address.
	emptySchema = connectapi.NewSchema(connectapi.TypeString).Optional().MustBuild()
)

func decimalSchema(precision, scale int) (*connectapi.Schema, error) {
	return connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", strconv.Itoa(precision)).Optional().Build()
}

// appendInstant appends a field of zonedTimestampSchema.
func appendInstant(dst []byte, t time.Time) []byte {
	var buffer [40]byte
	return connectapi.AppendBytes(dst, t.UTC().AppendFormat(buffer[:0], time.RFC3339Nano))
}

// kind is what a text is converted to.
type kind int

const (
	textKind    kind = iota
	literalKind      // a text that a database will parse; see declared.go
	booleanKind
	integerKind
	numeralKind // such a text that is known to be a number
	floatKind
	decimalKind
	timeKind
	dateKind // this and the following have a date
	millisKind
	microsKind
	zonedKind
)

var kindsByName = map[string]kind{
	connectapi.DecimalName:   decimalKind,
	connectapi.TimeName:      timeKind,
	connectapi.DateName:      dateKind,
	connectapi.TimestampName: millisKind,
	localTimestampName:       microsKind,
	zonedTimestampName:       zonedKind,
}

// converter encodes texts as the values of a field.
type converter struct {
	field      connectapi.Field
	kind       kind
	bits       int
	scale      int
	isOptional bool

	decimalMark  byte
	isMonthFirst bool
	declared     ColumnKind

	last    plainValue // set by appendTo
	scratch []byte
}

// plainValue is what a shortcut has found out about a text. It is zero if no shortcut has taken the text.
type plainValue struct {
	whole, fraction int // see parsePlain

	isMoment, hasTime, hasZone bool // it is like 2024-01-31 10:00:00.25Z, and not finer than microseconds
}

func newConverter(field connectapi.Field) (c converter, err error) {
	s := field.Schema
	c = converter{field: field, kind: kindsByName[s.Name()], bits: 64, isOptional: s.Optional(), decimalMark: '.'}

	switch t := s.Type(); {
	case c.kind == decimalKind:
		if c.scale, err = s.Scale(); c.scale < 0 {
			err = fmt.Errorf("field %q has a negative scale", field.Name)
		}
	case c.kind != textKind, t == connectapi.TypeString, t == connectapi.TypeBytes:
	case t <= connectapi.TypeInt64:
		c.kind, c.bits = integerKind, 8<<t
	case t == connectapi.TypeFloat32:
		c.kind, c.bits = floatKind, 32
	case t == connectapi.TypeFloat64:
		c.kind = floatKind
	case t == connectapi.TypeBoolean:
		c.kind = booleanKind
	default:
		err = fmt.Errorf("field %q is of type %s, which a text can't be converted to", field.Name, t)
	}
	return c, err
}

// append appends a field.
func (c *converter) append(dst, text []byte, isNull bool) ([]byte, error) {
	switch {
	case isNull && c.isOptional:
		return connectapi.AppendNull(dst), nil
	case isNull:
		return dst, fmt.Errorf("column %q has no value, and is not optional", c.field.Name)
	case c.isOptional:
		dst = connectapi.AppendNotNull(dst)
	}

	ok := true
	switch c.kind {
	case textKind:
		dst = connectapi.AppendBytes(dst, text)
	case literalKind, numeralKind:
		dst = connectapi.AppendBytes(dst, c.literal(text))
	case booleanKind:
		var value bool
		value, ok = parseBoolean(text)
		dst = connectapi.AppendBool(dst, value)
	case integerKind, floatKind, decimalKind:
		dst, ok = c.appendNumber(dst, text)
	case timeKind:
		m, rest := moment{}, cursor{text}
		ok = m.parseClock(&rest) && len(rest.rest) == 0 && m.clock%time.Millisecond == 0
		dst = connectapi.AppendInt(dst, m.clock.Milliseconds())
	default:
		dst, ok = c.appendMoment(dst, text)
	}

	if !ok {
		return dst, fmt.Errorf("the value of column %q does not fit its type, %s", c.field.Name, c.field.Schema)
	}
	return dst, nil
}

func parseBoolean(text []byte) (value, ok bool) {
	value = len(text) == 4 && bytes.EqualFold(text, []byte("true"))
	return value, value || len(text) == 5 && bytes.EqualFold(text, []byte("false"))
}

// plainNumber is a shortcut that returns the value of a usual integer, or the unscaled value of a usual decimal.
func (c *converter) plainNumber(text []byte) (_ int64, ok bool) {
	n, whole, fraction := parsePlain(text)
	if whole == 0 || fraction > c.scale || whole+c.scale > maxInt64Digits || fraction > 0 && c.decimalMark != '.' {
		return 0, false
	}

	c.last.whole, c.last.fraction = whole, fraction
	for range c.scale - fraction {
		n *= 10
	}
	return n, c.bits == 64
}

func (c *converter) appendNumber(dst, text []byte) ([]byte, bool) {
	n, ok := parseNumber(text, c.decimalMark)
	if !ok && c.kind == floatKind { // such as NaN or 1e5
		value, err := strconv.ParseFloat(string(text), c.bits)
		return c.appendFloat(dst, value), err == nil
	}

	switch {
	case !ok:
		return dst, false
	case c.kind == decimalKind:
		return n.appendDecimal(dst, c.scale)
	case c.kind == integerKind:
		value, ok := n.int64(c.bits)
		return connectapi.AppendInt(dst, value), ok
	}
	value, ok := n.float64(c.bits)
	return c.appendFloat(dst, value), ok
}

func (c *converter) appendFloat(dst []byte, value float64) []byte {
	if c.bits == 32 {
		return connectapi.AppendFloat32(dst, float32(value))
	}
	return connectapi.AppendFloat64(dst, value)
}

func (c *converter) appendMoment(dst, text []byte) ([]byte, bool) {
	const secondsPerDay = 24 * 60 * 60
	m, ok := parseMoment(text)
	if !ok || m.isShortYear || !m.exists(c.isMonthFirst) {
		return dst, false
	}

	switch t := m.time(c.isMonthFirst); c.kind {
	case dateKind:
		return connectapi.AppendInt(dst, t.Unix()/secondsPerDay), m.clock == 0 && m.offset == 0
	case millisKind:
		return connectapi.AppendInt(dst, t.UnixMilli()), m.clock%time.Millisecond == 0
	case microsKind:
		return connectapi.AppendInt(dst, t.UnixMicro()), m.clock%time.Microsecond == 0
	default:
		return appendInstant(dst, t), true
	}
}
