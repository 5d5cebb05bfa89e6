package values

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// In a table stream, a value whose field is not exact travels with its text, which is called its original. An encoder
// asks for that with an error, so ordinary values cost nothing. With these errors, it has appended the field.
var (
	errLowerBounds   = errors.New("the array does not begin at the index 1, and is sent without its bounds")
	errInexact       = errors.New("the value is sent as the nearest one that its schema holds")
	errNeedsOriginal = errors.New("a target can only write the value from its text")
)

// lastExactYear is the last one whose timestamps fit into 64 bits as microseconds since 1970.
const lastExactYear = 294246

// ifExact returns an error that asks for an original, or nil if the values are for events, which have none.
func (o *Options) ifExact(isNeeded bool, err error) error {
	if isNeeded && o.hasExactText {
		return err
	}
	return nil
}

// appendJSON asks for the original of a text with the escape for NUL, which sinks replace since only the type json holds it.
func (o *Options) appendJSON(dst, text []byte) ([]byte, error) {
	dst, err := appendText(dst, text)
	if err == nil && o.hasExactText && bytes.Contains(text, []byte(`\u0000`)) {
		return dst, errNeedsOriginal
	}
	return dst, err
}

// bitsEncoder returns the encoder for bit strings. Without a length in the type, nothing tells how many zeros are in front.
func (o *Options) bitsEncoder(modifier int32) encoder {
	return func(dst, text []byte) ([]byte, error) {
		dst, err := appendBits(dst, text)
		if err != nil {
			return dst, err
		}
		return dst, o.ifExact(modifier < 1 && !bytes.HasPrefix(text, []byte("1")), errInexact)
	}
}

// withBounds returns the encoder of arrays that also notices lower bounds.
func (o *Options) withBounds(encode encoder) encoder {
	if !o.hasExactText {
		return encode
	}

	return func(dst, text []byte) ([]byte, error) {
		dst, err := encode(dst, text)
		if len(text) > 0 && text[0] == '[' && (err == nil || KeepsValue(err)) {
			err = errors.Join(err, errLowerBounds)
		}
		return dst, err
	}
}

// needsOriginals reports whether no value of a column can be written into its own type from its field. That is so if
// the field has another structure than the type, or if the user has chosen a mode that loses something.
func (o *Options) needsOriginals(c Column, schema *connectapi.Schema) bool {
	t, modifier := c.Type.withoutDomains(c.Modifier)
	element := t
	if t.Element != nil {
		element = t.Element
	}

	scalar, name := Column{Type: element, Modifier: modifier}, element.knownName()
	switch {
	case !o.hasExactText:
		return false
	case c.IsJSONArray, name == "sparsevec", o.nullsInfinityOf(name), o.lossOf(scalar) != "":
		return true
	case t.Element == nil:
		return o.roundingOf(scalar) != ""
	}

	hasParts := schema.Type() == connectapi.TypeArray && !schema.Elem().Type().Primitive()
	return t.Delimiter != ',' || name == "hstore" || hasParts && name != "numeric"
}

var (
	// The server prints no zeros at the end of a fraction of seconds.
	microsecondsPattern = regexp.MustCompile(`\.\d{4}`)
	monthsPattern       = regexp.MustCompile(`mon|year`)

	// The second part matches the numbers that are too small for a double with all its digits.
	longNumberPattern = regexp.MustCompile(fmt.Sprintf(`[1-9](\.?\d){%d,}\.?[1-9]|\.0{300}`, exactDigits-1))
)

// detailCheckOf returns a function that reports whether the user's modes drop a part of a value, or of an element of an
// array. The values of which they drop nothing all have different fields, so a key may have those. It returns nil if
// they never drop anything.
func (o *Options) detailCheckOf(c Column) func(text []byte) bool {
	t, modifier := c.Type.withoutDomains(c.Modifier)
	if t.Element != nil {
		t, modifier = t.Element.withoutDomains(modifier)
	}

	var dropped *regexp.Regexp
	scalar, name := Column{Type: t, Modifier: modifier}, t.knownName()
	switch {
	case o.lossOf(scalar) == "" && o.roundingOf(scalar) == "":
	case isIgnoredArray(c.Type): // its elements are sent as texts
	case name == "numeric":
		dropped = longNumberPattern
	case name == "interval":
		dropped = monthsPattern
	case name == "money":
		dropped = o.roundedMoneyPattern(t.currencyDigits)
	default:
		dropped = microsecondsPattern
	}

	nullsInfinity := o.nullsInfinityOf(name)
	if dropped == nil && !nullsInfinity {
		return nil
	}
	return func(text []byte) bool {
		return nullsInfinity && bytes.Contains(text, []byte("infinity")) || dropped != nil && dropped.Match(text)
	}
}

func hasJSONElements(c Column) bool {
	t, modifier := c.Type.withoutDomains(c.Modifier)
	if t.Element != nil {
		t, _ = t.Element.withoutDomains(modifier)
	}
	return t.knownName() == "json" || t.knownName() == "jsonb"
}

func (o *Options) nullsInfinityOf(typeName string) bool {
	return o.infinity == infinityAsNull && slices.Contains([]string{"date", "timestamp", "timestamptz"}, typeName)
}

func withOriginals(encode encoder) encoder {
	return func(dst, text []byte) ([]byte, error) {
		dst, err := encode(dst, text)
		if err == nil {
			err = errNeedsOriginal
		}
		return dst, err
	}
}

// Original returns the original for a value of which Append has returned an error, and whether the error calls for one. The
// caller sets its column.
func (c *Codec) Original(value []byte, err error) (o tablestream.Original, isNeeded bool) {
	if o = c.Verbatim(value); c.textOf != nil {
		o.Data = c.textOf(value)
	}

	switch {
	case errors.Is(err, errInvalidUTF8):
		o.Form, o.Loss = "", tablestream.LossOfText
	case errors.Is(err, errInexact):
		o.Loss = tablestream.LossOfValue
	case errors.Is(err, errLowerBounds):
		o.Loss = tablestream.LossOfBounds
	case errors.Is(err, errNeedsOriginal):
		if c.hasJSONInJSON {
			o.Loss = tablestream.LossOfValue
		} else if c.losesDetail != nil && c.losesDetail(value) {
			o.Loss = tablestream.LossOfDetail
		}
	case errors.Is(err, ErrUnknownLabel), errors.Is(err, ErrDimensions), errors.Is(err, ErrInfiniteDate), value == nil:
		return o, false
	case errors.Is(err, ErrNotFinite):
		o.Loss = tablestream.LossOfNumber
	default:
		o.Loss = tablestream.LossOfValue
	}

	switch {
	case o.Form != tablestream.PostgreSQLValue:
	case errors.Is(err, ErrNotFinite) && bytes.Contains(value, []byte("Infinity")):
		o.Form = tablestream.PostgreSQL14Value
	case errors.Is(err, errInfiniteInterval):
		o.Form = tablestream.PostgreSQL17Value
	}
	return o, true
}

// Verbatim returns the original of a value whose field is exact.
func (c *Codec) Verbatim(text []byte) tablestream.Original {
	if c.description.NeedsOriginals {
		return tablestream.Original{Form: tablestream.PostgreSQLOwnType, Data: text}
	}
	return tablestream.Original{Form: tablestream.PostgreSQLValue, Data: text}
}

// IsVerbatim reports whether the fields of a column are compared as they are, since they are the server's texts or a plain
// spelling of those.
func (c *Codec) IsVerbatim() bool { return c.isVerbatim }

func isVerbatim(c Column) bool {
	t, _ := c.Type.withoutDomains(c.Modifier)
	plain := []string{"bool", "int2", "int4", "int8", "bytea", "uuid", "json", "jsonb", "hstore"}
	return isText(t) || slices.Contains(plain, t.knownName())
}
