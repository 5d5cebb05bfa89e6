package tablescan

import (
	"bytes"
	"encoding/hex"
	"math/big"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// EncodeKey returns a key as an encoded struct of [tablestream.Definition.KeySchema]. It reports false if no row of the table can
// have that key, or if a column has a type such as an array.
func EncodeKey(d *tablestream.Definition, key Tuple) (encoded []byte, ok bool) {
	texts := key.Texts()
	if len(texts) != len(d.Key) {
		return nil, false
	}

	for i, column := range d.Key {
		v, ok := parseValue(table.TypeOf(d.Columns[column].Schema.Schema), texts[i])
		if !ok {
			return nil, false
		}

		var err error
		if encoded, err = connectapi.AppendNested(encoded, v); err != nil {
			return nil, false
		}
	}
	return encoded, true
}

// parseValue is the reverse of AppendValue. It reports false for null, and for a text that no value has.
func parseValue(t *table.Type, text []byte) (connectapi.Value, bool) {
	if text == nil {
		return connectapi.Value{}, false
	}
	v := connectapi.NewValue(t.Schema, encodeText(t, text))
	return v, !v.IsNull() && v.Check() == nil && bytes.Equal(AppendValue(nil, t, v), text)
}

// encodeText returns the value that may have a text, or nil. Where it ignores an error, the value has another text.
func encodeText(t *table.Type, text []byte) []byte {
	switch k := t.Kind; {
	case k == table.UUID && new(uuid.UUID).UnmarshalText(text) != nil:
		return nil
	case k.HasDate():
		return encodeTime(t, text)
	case t.IsText() && utf8.Valid(text):
		return text
	case k == table.Bool:
		return connectapi.AppendBool(nil, string(text) == "true")
	case t.IsUnsigned:
		n, _ := strconv.ParseUint(string(text), 10, 64)
		return connectapi.AppendInt(nil, int64(n))
	case k.IsInteger():
		n, _ := strconv.ParseInt(string(text), 10, 8<<(k-table.Int8))
		return connectapi.AppendInt(nil, n)
	case k == table.Float32:
		f, _ := strconv.ParseFloat(string(text), 32)
		return connectapi.AppendFloat32(nil, float32(f))
	case k == table.Float64:
		f, _ := strconv.ParseFloat(string(text), 64)
		return connectapi.AppendFloat64(nil, f)
	case k == table.Decimal:
		return encodeDecimal(t, text)
	case k == table.Bytes:
		decoded, _ := hex.AppendDecode([]byte{}, text)
		return decoded
	case k == table.Bits:
		return encodeBits(t, text)
	case (k == table.Time || k == table.Duration) && t.Unit > 0:
		clock, _, _, _ := table.ParseTimeOfDay(string(text))
		return connectapi.AppendInt(nil, int64(clock/t.Unit))
	}
	return nil
}

func encodeTime(t *table.Type, text []byte) []byte {
	const day = 24 * time.Hour
	switch at, _, err := table.ParseTimestamp(string(text)); {
	case err != nil:
		return nil
	case t.IsText():
		return text
	case t.Unit == day:
		return connectapi.AppendInt(nil, at.Unix()/int64(day/time.Second))
	case t.Unit > 0:
		return connectapi.AppendInt(nil, at.Unix()*int64(time.Second/t.Unit)+int64(at.Nanosecond())/int64(t.Unit))
	}
	return nil
}

func encodeDecimal(t *table.Type, text []byte) []byte {
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	if t.HasScale {
		if len(fraction) > t.Scale || t.Precision > 0 && len(bytes.TrimLeft(whole, "-0")) > t.Precision-t.Scale {
			return nil
		}
		fraction = slices.Concat(fraction, bytes.Repeat([]byte("0"), t.Scale-len(fraction)))
	}
	n, ok := new(big.Int).SetString(string(whole)+string(fraction), 10)
	if !ok {
		return nil
	}

	unscaled := connectapi.AppendUnscaled(nil, n)
	if t.HasScale {
		return unscaled
	}
	return connectapi.AppendBytes(connectapi.AppendInt(nil, int64(len(fraction))), unscaled)
}

func encodeBits(t *table.Type, text []byte) []byte {
	n, ok := new(big.Int).SetString(string(text), 2)
	if !ok || t.Length > 0 && n.BitLen() > t.Length {
		return nil
	}

	bits := n.FillBytes(make([]byte, (max(n.BitLen(), min(t.Length, 64), 1)+7)/8))
	slices.Reverse(bits)
	return bits
}
