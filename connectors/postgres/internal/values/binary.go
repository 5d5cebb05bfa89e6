package values

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

// A query can ask for columns in PostgreSQL's binary format. These are the types whose text costs the most to print and to parse.

// binaryEncoder returns the encoder for the binary format of a column, or nil. It appends the same as ofText.
func (o *Options) binaryEncoder(c Column, ofText encoder) encoder {
	t, modifier := c.Type.withoutDomains(c.Modifier)
	if isDomain := t != c.Type; isDomain || t.Element != nil || t.IsEnum || t.isDropped {
		return nil
	}

	digits := timeDigits(modifier)
	switch t.knownName() {
	case "int2", "int4", "int8":
		return appendBinaryInteger
	case "float8":
		return appendBinaryFloat64
	case "uuid":
		return appendBinaryUUID
	case "date":
		return o.binaryDateEncoder(ofText)
	case "timestamp":
		return binaryTimestampEncoder(ofText, func(dst []byte, t types.DateTime) ([]byte, error) {
			return o.appendFiniteTimestamp(dst, t, digits)
		})
	case "timestamptz":
		return binaryTimestampEncoder(ofText, func(dst []byte, t types.DateTime) ([]byte, error) {
			return o.appendFiniteInstant(dst, t, digits)
		})
	}
	return nil
}

func appendBinaryInteger(dst, raw []byte) ([]byte, error) {
	switch len(raw) {
	case 2:
		return connectapi.AppendInt(dst, int64(int16(binary.BigEndian.Uint16(raw)))), nil
	case 4:
		return connectapi.AppendInt(dst, int64(int32(binary.BigEndian.Uint32(raw)))), nil
	case 8:
		return connectapi.AppendInt(dst, int64(binary.BigEndian.Uint64(raw))), nil
	}
	return nil, errMalformed
}

func appendBinaryFloat64(dst, raw []byte) ([]byte, error) {
	if len(raw) != 8 {
		return nil, errMalformed
	}

	number := math.Float64frombits(binary.BigEndian.Uint64(raw))
	if math.IsNaN(number) {
		number = math.Float64frombits(javaNaN)
	}
	return connectapi.AppendFloat64(dst, number), nil
}

func appendBinaryUUID(dst, raw []byte) ([]byte, error) {
	if len(raw) != uuidBytes {
		return nil, errMalformed
	}
	text := printUUID((*[uuidBytes]byte)(raw))
	return connectapi.AppendBytes(dst, text[:]), nil
}

const uuidBytes = 16

func printUUID(raw *[uuidBytes]byte) (text [36]byte) {
	const digits = "0123456789abcdef"
	text[8], text[13], text[18], text[23] = '-', '-', '-', '-'
	for i, at := range [uuidBytes]byte{0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34} {
		text[at], text[at+1] = digits[raw[i]>>4], digits[raw[i]&0xf]
	}
	return text
}

// binaryDateEncoder returns an encoder of days since the year 2000. It leaves infinite dates to ofText.
func (o *Options) binaryDateEncoder(ofText encoder) encoder {
	return func(dst, raw []byte) ([]byte, error) {
		if len(raw) != 4 {
			return nil, errMalformed
		}

		switch days := int32(binary.BigEndian.Uint32(raw)); days {
		case math.MaxInt32:
			return ofText(dst, []byte("infinity"))
		case math.MinInt32:
			return ofText(dst, []byte("-infinity"))
		default:
			return o.time.AppendDate(dst, types.DateTimeOf(timeOf(0).AddDate(0, 0, int(days)))), nil
		}
	}
}

// binaryTimestampEncoder returns an encoder of microseconds since the year 2000. It leaves infinite timestamps to ofText.
func binaryTimestampEncoder(ofText encoder, appendFinite func([]byte, types.DateTime) ([]byte, error)) encoder {
	return func(dst, raw []byte) ([]byte, error) {
		if len(raw) != 8 {
			return nil, errMalformed
		}

		switch micros := int64(binary.BigEndian.Uint64(raw)); micros {
		case math.MaxInt64:
			return ofText(dst, []byte("infinity"))
		case math.MinInt64:
			return ofText(dst, []byte("-infinity"))
		default:
			return appendFinite(dst, types.DateTimeOf(timeOf(micros)))
		}
	}
}

// timeOf converts microseconds since the year 2000. The latest ones would overflow as microseconds since 1970.
func timeOf(micros int64) time.Time {
	const year2000, microsPerSecond = 946_684_800, 1_000_000
	return time.Unix(year2000+micros/microsPerSecond, micros%microsPerSecond*1000).UTC()
}

// binaryPrinter returns the function that makes the server's text of a binary value, or nil if its fields are always exact.
func binaryPrinter(c Column) func(raw []byte) []byte {
	zone, isTimestamp := map[string]string{"timestamp": "", "timestamptz": "+00"}[c.Type.knownName()]
	if !isTimestamp {
		return nil
	}

	return func(raw []byte) []byte {
		if len(raw) != 8 {
			return nil
		}

		t := timeOf(int64(binary.BigEndian.Uint64(raw)))
		year, era := t.Year(), ""
		if year < 1 {
			year, era = 1-year, " BC"
		}
		return fmt.Appendf(nil, "%04d%s%s%s", year, t.Format("-01-02 15:04:05.999999"), zone, era)
	}
}
