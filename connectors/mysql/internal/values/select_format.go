package values

import (
	"bytes"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// resultSizes contains the sizes of the types that have no length in the binary protocol.
var resultSizes = map[byte]uint64{
	mysql.MYSQL_TYPE_TINY:     1,
	mysql.MYSQL_TYPE_SHORT:    2,
	mysql.MYSQL_TYPE_YEAR:     2,
	mysql.MYSQL_TYPE_INT24:    4,
	mysql.MYSQL_TYPE_LONG:     4,
	mysql.MYSQL_TYPE_LONGLONG: 8,
	mysql.MYSQL_TYPE_FLOAT:    4,
	mysql.MYSQL_TYPE_DOUBLE:   8,
}

// resultDecoder returns the decoder for a column of a result. In a user's query, that may have any type. If it is not
// the column's own type, values are converted like literals.
func (c *column) resultDecoder(field *mysql.Field) decoder {
	switch name := schema.TypeNames[field.Type]; name {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "year":
		return c.resultIntegerDecoder(field)

	case "float", "double":
		if name == c.Type {
			return c.decodeFloat
		}
		return func(dst, raw []byte) ([]byte, error) {
			return c.appendNumberLiteral(dst, strconv.FormatFloat(readFloat(raw), 'g', -1, 8*len(raw)))
		}

	case "decimal":
		if name == c.Type && int(field.Decimal) == c.digits {
			return c.decodeResultDecimal
		}
		return func(dst, raw []byte) ([]byte, error) { return c.appendNumberLiteral(dst, string(raw)) }

	case "bit":
		if name == c.Type {
			return c.decodeBits
		}
		return func(dst, raw []byte) ([]byte, error) { return c.appendHexLiteral(dst, hex.EncodeToString(raw)) }

	case "date", "datetime", "timestamp":
		return func(dst, raw []byte) ([]byte, error) { return c.decodeResultDate(dst, raw, field.Type) }

	case "time":
		return c.decodeResultTime

	default:
		const binaryCollation = 63
		if c.isReadAsBytes() && field.Charset == binaryCollation {
			return c.decodeText
		}
		return c.resultStringDecoder()
	}
}

func (c *column) resultIntegerDecoder(field *mysql.Field) decoder {
	isUnsigned := field.Flag&mysql.UNSIGNED_FLAG != 0
	hasOwnType := schema.TypeNames[field.Type] == c.Type

	switch {
	case hasOwnType && c.family == yearFamily:
		return func(dst, raw []byte) ([]byte, error) { return c.appendYear(dst, int(littleEndian(raw))), nil }
	case hasOwnType && isUnsigned == c.IsUnsigned:
		return c.integerDecoder()
	case isUnsigned:
		return func(dst, raw []byte) ([]byte, error) {
			return c.appendNumberLiteral(dst, strconv.FormatUint(littleEndian(raw), 10))
		}
	default:
		return func(dst, raw []byte) ([]byte, error) {
			return c.appendNumberLiteral(dst, strconv.FormatInt(signedLittleEndian(raw), 10))
		}
	}
}

func (c *column) resultStringDecoder() decoder {
	if decode := c.bytesDecoder(); decode != nil {
		return decode
	}

	switch c.family {
	case jsonFamily:
		return c.decodeResultJSON
	case textFamily, enumFamily, setFamily, identifierFamily:
		return c.decodeUTF8
	default:
		return func(dst, raw []byte) ([]byte, error) { return c.appendStringLiteral(dst, string(raw)) }
	}
}

var forgottenEscapes = strings.NewReplacer("\x1f", `\u001f`, "\n", `\n`)

// decodeResultJSON reads text. It adds the escapes that MySQL 5.7.20 forgets, without which JSON is not valid.
func (c *column) decodeResultJSON(dst, raw []byte) ([]byte, error) {
	if c.options.HasEarlyJSON && bytes.ContainsAny(raw, "\x1f\n") {
		raw = []byte(forgottenEscapes.Replace(string(raw)))
	}
	return c.decodeUTF8(dst, raw)
}

// decodeResultDecimal reads text, and drops the leading zeros of ZEROFILL.
func (c *column) decodeResultDecimal(dst, raw []byte) ([]byte, error) {
	for len(raw) > 1 && raw[0] == '0' && raw[1] != '.' {
		raw = raw[1:]
	}
	return c.modes.decimal.Append(dst, raw)
}

// readResultDate reads two bytes for the year, the month, the day and the clock. Trailing zeros may be left out.
func readResultDate(raw []byte) (t types.DateTime, isWellFormed bool) {
	switch len(raw) {
	case 0:
	case 4, 7, 11:
		t.Year, t.Month, t.Day = int(raw[0])|int(raw[1])<<8, int(raw[2]), int(raw[3])
		t.Clock = readResultClock(raw[4:])
	default:
		return t, false
	}
	return t, true
}

func (c *column) decodeResultDate(dst, raw []byte, sqlType byte) ([]byte, error) {
	t, isWellFormed := readResultDate(raw)
	if !isWellFormed {
		return nil, errMalformed
	}

	if c.family != dateFamily {
		return c.appendStringLiteral(dst, string(appendDateText(nil, sqlType, t)))
	}
	return c.appendDate(dst, t)
}

// decodeResultTime reads the sign, four bytes for the days, and the clock. Trailing zeros may be left out.
func (c *column) decodeResultTime(dst, raw []byte) ([]byte, error) {
	var d time.Duration
	switch len(raw) {
	case 0:
	case 8, 12:
		d = clockOf(24*littleEndian(raw[1:5]), 0, 0) + readResultClock(raw[5:])
		if raw[0] != 0 {
			d = -d
		}
	default:
		return nil, errMalformed
	}

	if c.family != timeFamily {
		return c.appendStringLiteral(dst, string(appendTimeText(nil, d)))
	}
	return c.appendTime(dst, d)
}

// readResultClock reads hours, minutes, seconds and four bytes for the microseconds.
func readResultClock(raw []byte) time.Duration {
	if len(raw) == 0 {
		return 0
	}

	fraction := time.Duration(littleEndian(raw[3:])) * time.Microsecond
	return clockOf(uint64(raw[0]), uint64(raw[1]), uint64(raw[2])) + fraction
}
