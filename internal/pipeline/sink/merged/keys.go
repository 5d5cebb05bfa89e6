package merged

import (
	"math/big"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A scan returns canonical texts, such as 1.5 for the number 1.50. In a target that stores such a value as a string,
// the two are different keys, so a delete by the canonical text would miss its row. A sweep therefore scans those
// columns as strings.

// hasSpellings reports whether a key column can store one value in several ways.
func hasSpellings(c replica.Column) bool {
	switch c.Type.Kind {
	case table.Decimal:
		return c.IsKey && !c.Type.HasScale
	case table.Interval, table.ZonedTime, table.JSON:
		return c.IsKey && c.Type.IsText()
	}
	return false
}

// keyEncoder appends the field of a key for the text from a scan. It reports false if the column can't have that text.
type keyEncoder func(dst, text []byte) (_ []byte, isValid bool)

// keyReading returns the column to scan in the place of a key column, and the encoder for its texts.
func (e *environment) keyReading(c replica.Column) (replica.Column, keyEncoder) {
	asString := c
	asString.Type = table.TypeOf(connectapi.StringSchema.AsOptional())
	if native, _ := e.real.ColumnType(asString); hasSpellings(c) && native == c.Native {
		return asString, func(dst, text []byte) ([]byte, bool) { return appendAsSpelled(dst, c.Type, text) }
	}

	d := &tablestream.Definition{Key: []int{0}}
	d.Columns = []tablestream.Column{{Schema: tablestream.Schema{Schema: c.Type.Schema}}}
	return c, func(dst, text []byte) ([]byte, bool) {
		field, isValid := tablescan.EncodeKey(d, tablescan.TupleOf(text))
		return append(dst, field...), isValid
	}
}

// appendAsSpelled is the [keyEncoder] for a column that is scanned as a string.
func appendAsSpelled(dst []byte, t *table.Type, text []byte) (_ []byte, isValid bool) {
	value := text
	if !t.IsText() {
		whole, fraction, _ := strings.Cut(string(text), ".")
		unscaled, isNumber := new(big.Int).SetString(whole+fraction, 10)
		if !isNumber {
			return dst, false
		}
		value = connectapi.AppendInt(nil, int64(len(fraction)))
		value = connectapi.AppendBytes(value, connectapi.AppendUnscaled(nil, unscaled))
	}

	dst, err := connectapi.AppendNested(dst, connectapi.NewValue(t.Schema, value))
	return dst, err == nil
}
