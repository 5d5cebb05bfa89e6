package columntypes

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // for containers without zone files

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// Cast gives the values of a column another type. It is not safe for concurrent use.
type Cast struct {
	To *Type

	// Problem is set if no value of the source's type can be converted.
	Problem error

	from  *table.Type
	isKey bool
	route

	text, value []byte // reused
}

// route leads from the text of a source's value to that of the chosen type, and back. Each part may be missing.
type route struct {
	forth, back rewrite
	form        tablescan.NormalForm // for values of the source that become the same
}

type rewrite func(text string) (string, error)

// NewCast returns the cast between two types. zone is that of the timestamps that have none. The cast of a key refuses
// each value that it can't restore exactly, since two keys could become one.
func NewCast(from *table.Type, to *Type, zone *time.Location, isKey bool) *Cast {
	c := &Cast{To: to, from: from, isKey: isKey, value: []byte{}}
	if found := findRoute(from, to, zone); found != nil {
		c.route = *found
	} else {
		c.Problem = fmt.Errorf("it has the type %s in the source, which can't be converted to %s", from, to.name)
	}
	return c
}

// Convert returns a value in the chosen type. It is valid until the next call.
func (c *Cast) Convert(v connectapi.Value) (none connectapi.Value, err error) {
	switch {
	case v.IsNull():
		return connectapi.NewValue(c.To.Schema, nil), nil
	case c.Problem != nil:
		return none, c.Problem
	}

	if c.text, err = c.from.AppendText(c.text[:0], v); err != nil {
		return none, err
	}
	text := string(c.text)
	if c.forth != nil {
		if text, err = c.forth(text); err != nil {
			return none, err
		}
	}
	encoded, err := c.To.AppendValue(c.value[:0], text)
	if err != nil {
		return none, err
	}

	c.value = encoded
	converted := connectapi.NewValue(c.To.Schema, encoded)
	if c.isKey {
		restored := c.Restore(nil, tablescan.AppendValue(nil, c.To.Type, converted))
		if !bytes.Equal(restored, tablescan.AppendValue(nil, c.from, v)) {
			return none, fmt.Errorf("it is part of the key, and would become the same as %.100q", restored)
		}
	}
	return converted, nil
}

// NormalForm returns the form in which the source's texts equal those of [Cast.Restore], or "".
func (c *Cast) NormalForm() tablescan.NormalForm {
	if c.isKey {
		return ""
	}
	return c.form
}

// Restore appends the canonical text of the source's value for that of a stored one.
func (c *Cast) Restore(dst, stored []byte) []byte { return c.restore(dst, c.from, stored) }

// ChangesKind reports whether the chosen type is of another kind than the source's.
func (c *Cast) ChangesKind() bool { return c.from.Kind != c.To.Kind }

// Details returns the details of the source's values that a target keeps, if it keeps some details of the chosen type.
func (c *Cast) Details(kept table.Details) table.Details {
	switch {
	case c.form == tablescan.AsJSON:
		return kept
	case c.To.Kind == table.String && c.from.Kind == table.JSON:
		kept = table.KeepsAll
	case c.To.Kind == table.String:
		kept = table.KeepsAllButSpaces
	}
	return c.from.WithDetails(kept).Details
}

// Restorer returns a function that is like Restore, but whose texts are in the normal form and have a result of [Cast.Details].
func (c *Cast) Restorer(details table.Details) tablescan.Normalizer {
	from, normalize := c.from.WithDetails(details), c.NormalForm().NormalizerWith(details)
	if normalize == nil {
		return func(dst, stored []byte) []byte { return c.restore(dst, from, stored) }
	}
	return func(dst, stored []byte) []byte { return normalize(dst, c.restore(nil, from, stored)) }
}

func (c *Cast) restore(dst []byte, from *table.Type, stored []byte) []byte {
	if c.back != nil {
		if text, err := c.back(string(stored)); err == nil { // else somebody has changed it, and it differs anyway
			stored = []byte(text)
		}
	}
	return tablescan.AppendText(dst, from, stored)
}

const plainUUIDLength = 32

// findRoute returns nil if there is no conversion between two types.
func findRoute(from *table.Type, to *Type, zone *time.Location) *route {
	isLength := isClock(from.Kind) || from.Kind == table.Interval
	var ofLengths tablescan.NormalForm
	if from.Kind == table.Interval {
		ofLengths = tablescan.AsSeconds
	}

	switch a, b := from.Kind, to.Kind; {
	case a == table.UUID && (b == table.Bytes || b == table.String && to.size == plainUUIDLength):
		return &route{forth: into(tablescan.AsPlainUUID), back: into(tablescan.AsUUID)}
	case a == table.Bytes && b == table.UUID:
		return &route{back: into(tablescan.AsPlainUUID)}
	case a == b, b == table.String && a != table.Bytes:
		return &route{}
	case a == table.String:
		return findRouteOfText(from, to)

	case a.IsNumber() && b.IsNumber():
		return findRouteOfNumber(a, b)
	case a == table.Bool && b.IsInteger():
		return &route{forth: replacing("true", "1", "false", "0")}
	case a.IsInteger() && b == table.Bool:
		return &route{back: replacing("true", "1", "false", "0")}

	case a.IsInteger() && b == table.Duration:
		return &route{forth: microsAsClock, back: clockAsMicros}
	case isLength && b.IsInteger():
		return &route{forth: clockAsMicros, back: microsAsClock, form: ofLengths}
	case isLength && isClock(b):
		return &route{form: ofLengths}

	case a.HasDate() && b == table.Instant:
		return &route{forth: moving(time.UTC, zone), back: moving(zone, time.UTC)}
	case a == table.Instant && b.HasDate():
		form := tablescan.AsClockIn + tablescan.NormalForm(zone.String())
		return &route{forth: moving(zone, time.UTC), back: moving(time.UTC, zone), form: form}
	case a.HasDate() && b.HasDate():
		return &route{}
	}
	return nil
}

func findRouteOfText(from *table.Type, to *Type) *route {
	switch length, _ := from.Schema.Parameter(lengthParameter); {
	case to.Kind == table.UUID && length == strconv.Itoa(plainUUIDLength):
		return &route{back: into(tablescan.AsPlainUUID), form: tablescan.AsPlainUUID}
	case to.Kind == table.UUID:
		return &route{form: tablescan.AsUUID}
	case to.Kind == table.JSON:
		return &route{form: tablescan.AsJSON}
	case to.Kind.IsInteger(), to.Kind == table.Decimal:
		return &route{form: tablescan.AsNumber}
	case to.Kind.HasDate():
		return &route{back: replacing("T", " ", "Z", ""), form: tablescan.AsTime}
	}
	return nil
}

func into(form tablescan.NormalForm) rewrite {
	normalize := form.Normalizer()
	return func(text string) (string, error) { return string(normalize(nil, []byte(text))), nil }
}

func replacing(pairs ...string) rewrite {
	replacer := strings.NewReplacer(pairs...)
	return func(text string) (string, error) { return replacer.Replace(text), nil }
}

func microsAsClock(text string) (string, error) {
	micros, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return "", errTooLarge
	}
	return string(table.AppendClock(nil, micros, time.Microsecond)), nil
}

func clockAsMicros(text string) (string, error) {
	micros, err := microsOf(text)
	return strconv.FormatInt(micros, 10), err
}

// moving returns a rewrite that reads a clock in one zone, and gives the instant at which a clock in another shows the same.
func moving(from, to *time.Location) rewrite {
	return func(text string) (string, error) {
		at, _, err := table.ParseTimestamp(text)
		if err != nil || at.Equal(table.Infinity) || at.Equal(table.NegativeInfinity) {
			return text, err
		}

		at = at.In(from)
		moved := time.Date(at.Year(), at.Month(), at.Day(), at.Hour(), at.Minute(), at.Second(), at.Nanosecond(), to)
		if moved.Day() != at.Day() || moved.Hour() != at.Hour() || moved.Minute() != at.Minute() {
			return "", errors.New("the clocks of its zone have skipped that time")
		}
		return string(append(table.AppendTimestamp(nil, moved.UTC()), 'Z')), nil
	}
}
