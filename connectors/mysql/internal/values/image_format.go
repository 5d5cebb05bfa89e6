package values

import (
	"fmt"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// These are the types of table maps that go-mysql does not know.
const (
	typeTypedArray        = 20 // the hidden column of a multi-valued index of MySQL
	typeBlobCompressed    = 140
	typeVarcharCompressed = 141
)

// format says how the values of a column are stored in row images.
type format struct {
	logType    byte
	size       uint64 // of a value, if it is fixed
	lengthSize uint64 // of the length in front of a value; 0 if the size is fixed
	precision  int    // of a decimal
	digits     int    // after the point, of a decimal or of seconds
}

// fixedSizes contains the sizes of the types whose metadata does not matter.
var fixedSizes = map[byte]uint64{
	mysql.MYSQL_TYPE_NULL:     0,
	mysql.MYSQL_TYPE_TINY:     1,
	mysql.MYSQL_TYPE_SHORT:    2,
	mysql.MYSQL_TYPE_INT24:    3,
	mysql.MYSQL_TYPE_LONG:     4,
	mysql.MYSQL_TYPE_LONGLONG: 8,
	mysql.MYSQL_TYPE_FLOAT:    4,
	mysql.MYSQL_TYPE_DOUBLE:   8,
	mysql.MYSQL_TYPE_YEAR:     1,
	mysql.MYSQL_TYPE_DATE:     3,
	mysql.MYSQL_TYPE_NEWDATE:  3,
}

// temporalSizes contains the sizes of the types with fractions of seconds, by the number of digits.
var temporalSizes = map[byte][maxTimeDigits + 1]uint64{
	mysql.MYSQL_TYPE_TIME:       {3, 4, 4, 5, 5, 5, 6},
	mysql.MYSQL_TYPE_TIME2:      {3, 4, 4, 5, 5, 6, 6},
	mysql.MYSQL_TYPE_DATETIME:   {8, 6, 6, 7, 7, 7, 8},
	mysql.MYSQL_TYPE_DATETIME2:  {5, 6, 6, 7, 7, 8, 8},
	mysql.MYSQL_TYPE_TIMESTAMP:  {4, 5, 5, 6, 6, 7, 7},
	mysql.MYSQL_TYPE_TIMESTAMP2: {4, 5, 5, 6, 6, 7, 7},
}

// newFormat returns the format for a column of a table map. scale comes from the column's definition. It is needed
// for the old temporal types, which may have fractions in MariaDB but have no metadata.
func newFormat(logType byte, meta uint16, scale int) (format, error) {
	f := format{logType: logType}
	high, low := uint64(meta>>8), uint64(meta&0xff)
	isValid := true

	switch logType {
	case mysql.MYSQL_TYPE_TIME, mysql.MYSQL_TYPE_DATETIME, mysql.MYSQL_TYPE_TIMESTAMP:
		f.digits = min(max(scale, 0), maxTimeDigits)
		f.size = temporalSizes[logType][f.digits]

	case mysql.MYSQL_TYPE_TIME2, mysql.MYSQL_TYPE_DATETIME2, mysql.MYSQL_TYPE_TIMESTAMP2:
		if isValid = meta <= maxTimeDigits; isValid {
			f.digits, f.size = int(meta), temporalSizes[logType][meta]
		}

	case mysql.MYSQL_TYPE_NEWDECIMAL:
		f.precision, f.digits = int(high), int(low)
		f.size, isValid = decimalSize(f.precision, f.digits)

	case mysql.MYSQL_TYPE_BIT:
		f.size = high + (low+7)/8

	case mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_VAR_STRING, typeVarcharCompressed:
		f.lengthSize = 1 + min(high, 1)

	case mysql.MYSQL_TYPE_STRING:
		// The high byte is the real type. If values may have more than 255 bytes, some of its bits are inverted.
		switch byte(high) {
		case mysql.MYSQL_TYPE_ENUM, mysql.MYSQL_TYPE_SET:
			f.logType, f.size, isValid = byte(high), low, low <= 8
		case mysql.MYSQL_TYPE_STRING:
			f.lengthSize = 1
		default:
			f.lengthSize = 2
		}

	case mysql.MYSQL_TYPE_BLOB, mysql.MYSQL_TYPE_GEOMETRY, mysql.MYSQL_TYPE_JSON, mysql.MYSQL_TYPE_VECTOR,
		typeBlobCompressed:
		f.lengthSize, isValid = low, meta >= 1 && meta <= 4

	case typeTypedArray:
		f.lengthSize = 4

	default:
		f.size, isValid = fixedSizes[logType]
	}

	if !isValid {
		return format{}, fmt.Errorf("type %d with metadata %#x is not known", logType, meta)
	}
	return f, nil
}

// suits reports whether a server may store the column in this format.
func (f format) suits(c *column) bool {
	switch f.logType {
	case mysql.MYSQL_TYPE_STRING:
		return c.family == textFamily || c.family == binaryFamily || c.family == identifierFamily
	case mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_VAR_STRING, mysql.MYSQL_TYPE_BLOB,
		typeVarcharCompressed, typeBlobCompressed:
		return c.family == textFamily || c.family == binaryFamily || c.family == vectorFamily
	case mysql.MYSQL_TYPE_GEOMETRY:
		return c.family == geometryFamily
	case mysql.MYSQL_TYPE_NEWDECIMAL:
		return c.family == decimalFamily && f.digits == c.digits
	default:
		return schema.TypeNames[f.logType] == c.Type
	}
}

// imageDecoder returns the decoder for a format that suits the column.
func (c *column) imageDecoder(f format) decoder {
	switch c.family {
	case integerFamily:
		return c.integerDecoder()
	case yearFamily:
		return c.decodeStoredYear
	case floatFamily:
		return c.decodeFloat
	case decimalFamily:
		return c.storedDecimalDecoder(f.precision)
	case dateFamily:
		read := dateReaders[f.logType]
		return func(dst, raw []byte) ([]byte, error) { return c.appendDate(dst, read(raw, f.digits)) }
	case timeFamily:
		read := timeReaders[f.logType]
		return func(dst, raw []byte) ([]byte, error) { return c.appendTime(dst, read(raw, f.digits)) }
	case textFamily:
		return c.decodeText
	case enumFamily, setFamily:
		return func(dst, raw []byte) ([]byte, error) { return c.appendLabels(dst, littleEndian(raw)) }
	case jsonFamily:
		return func(dst, raw []byte) ([]byte, error) { return c.appendJSON(dst, raw, nil) }
	case identifierFamily:
		return c.decodeIdentifier
	default:
		return c.bytesDecoder()
	}
}
