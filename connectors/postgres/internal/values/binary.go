package values

import (
	"encoding/binary"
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
	case "timestamp":
		return binaryTimestampEncoder(ofText, func(dst []byte, t types.DateTime) ([]byte, error) {
			return o.time.AppendTimestamp(dst, t, digits)
		})
	case "timestamptz":
		return binaryTimestampEncoder(ofText, func(dst []byte, t types.DateTime) ([]byte, error) {
			return o.time.AppendZoned(dst, t, digits), nil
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

// binaryTimestampEncoder returns an encoder of microseconds since the year 2000. It leaves infinite timestamps to ofText.
func binaryTimestampEncoder(ofText encoder, appendFinite func([]byte, types.DateTime) ([]byte, error)) encoder {
	const year2000, microsPerSecond = 946_684_800, 1_000_000
	return func(dst, raw []byte) ([]byte, error) {
		if len(raw) != 8 {
			return nil, errMalformed
		}

		switch micros := int64(binary.BigEndian.Uint64(raw)); micros {
		case math.MaxInt64:
			return ofText(dst, []byte("infinity"))
		case math.MinInt64:
			return ofText(dst, []byte("-infinity"))
		default: // the latest ones would overflow as microseconds since 1970
			return appendFinite(dst, types.DateTimeOf(time.Unix(year2000+micros/microsPerSecond, micros%microsPerSecond*1000)))
		}
	}
}
