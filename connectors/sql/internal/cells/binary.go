package cells

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Writing numbers and times as text, and reading them back, is a third of the work for both the task and PostgreSQL. So
// a row goes in PostgreSQL's binary format if each of its values simply belongs into its column. Any other row goes as
// text, and only there are values converted, rounded or refused.

// BinaryType is a type of PostgreSQL with its arrays.
type BinaryType struct{ OID, ArrayOID uint32 }

var textType = BinaryType{pgtype.TextOID, pgtype.TextArrayOID}

// binaryTypes has the types by their names in columns.
var binaryTypes = map[string]BinaryType{
	"text":                        textType,
	"character varying":           textType,
	"character":                   textType,
	"json":                        textType,
	"jsonb":                       {pgtype.JSONBOID, pgtype.JSONBArrayOID},
	"uuid":                        {pgtype.UUIDOID, pgtype.UUIDArrayOID},
	"bytea":                       {pgtype.ByteaOID, pgtype.ByteaArrayOID},
	"boolean":                     {pgtype.BoolOID, pgtype.BoolArrayOID},
	"smallint":                    {pgtype.Int2OID, pgtype.Int2ArrayOID},
	"integer":                     {pgtype.Int4OID, pgtype.Int4ArrayOID},
	"bigint":                      {pgtype.Int8OID, pgtype.Int8ArrayOID},
	"real":                        {pgtype.Float4OID, pgtype.Float4ArrayOID},
	"double precision":            {pgtype.Float8OID, pgtype.Float8ArrayOID},
	"numeric":                     {pgtype.NumericOID, pgtype.NumericArrayOID},
	"date":                        {pgtype.DateOID, pgtype.DateArrayOID},
	"timestamp without time zone": {pgtype.TimestampOID, pgtype.TimestampArrayOID},
	"timestamp with time zone":    {pgtype.TimestamptzOID, pgtype.TimestamptzArrayOID},
}

// binaryType returns the type in whose binary format the cells of a column go. That of an enum is its label.
func (c *Column) binaryType() BinaryType {
	if c.IsEnum {
		return textType
	}
	return binaryTypes[c.Type]
}

// BinaryEncoder appends a value that is not null in the binary format of its column, and reports whether it could.
type BinaryEncoder func(dst []byte, v connectapi.Value) ([]byte, bool)

// AppendField appends a value, which may be null, with its length.
func (encode BinaryEncoder) AppendField(dst []byte, v connectapi.Value) (_ []byte, fits bool) {
	const nullLength, lengthBytes = math.MaxUint32, 4
	if dst = binary.BigEndian.AppendUint32(dst, nullLength); v.IsNull() {
		return dst, true
	}

	from := len(dst)
	if dst, fits = encode(dst, v); fits {
		binary.BigEndian.PutUint32(dst[from-lengthBytes:], uint32(len(dst)-from))
	}
	return dst, fits
}

// CopyType returns the name in tablestream.PostgreSQLCopy of the column's type. It returns "" if the column would round such values, or
// if it is an array whose changes may get another form than the source has.
func (e *Encoder) CopyType() string {
	switch c := e.column; {
	case c.Kind == table.Decimal && c.Size >= 0 && (!e.field.HasScale || e.field.Scale > max(c.Scale, 0)):
		return ""
	case c.Kind == table.Array && !c.HasFullSchema, c.IsPrepared:
		return ""
	case c.IsEnum, c.Type == "character varying", c.Type == "character", c.Type == "bpchar":
		return "text"
	default:
		return c.Type
	}
}

// ArrayType returns the type of the array in which the cells of a column go to PostgreSQL.
func ArrayType(c *Column, areBinary bool) BinaryType {
	if areBinary || c.Type == "bytea" {
		return c.binaryType()
	}
	return textType
}

// BinaryEncoder returns the encoder for PostgreSQL's binary format, or nil if the values need text.
func (e *Encoder) BinaryEncoder() BinaryEncoder {
	if e.dialect != sqldb.PostgreSQL || e.needsCheck() || e.isForOriginals {
		return nil
	}

	f, c := e.field, e.column
	hasTexts := f.Kind == table.String || f.Kind == table.UUID || f.Kind == table.JSON && !f.IsJSONText()
	keepsAllDigits := c.Size < 0 || e.field.Scale <= c.Scale
	switch oid := c.binaryType().OID; {
	case oid == pgtype.TextOID && hasTexts:
		return e.appendBinaryText
	case oid == pgtype.JSONBOID && hasTexts:
		return appendBinaryJSON
	case oid == pgtype.UUIDOID && hasTexts:
		return appendBinaryUUID
	case oid == pgtype.ByteaOID && f.Kind == table.Bytes:
		return appendBinaryBytes
	case oid == pgtype.BoolOID && f.Kind == table.Bool:
		return appendBinaryBool
	case oid == pgtype.BoolOID && f.Kind.IsInteger():
		return appendBinaryFlag
	case oid == pgtype.Int2OID && f.Kind.IsInteger():
		return appendBinaryInt16
	case oid == pgtype.Int4OID && f.Kind.IsInteger():
		return appendBinaryInt32
	case oid == pgtype.Int8OID && f.Kind.IsInteger() && !f.IsUnsigned:
		return appendBinaryInt64
	case oid == pgtype.Int8OID && f.HasScale && f.Scale == 0:
		return appendBinaryWholeDecimal
	case oid == pgtype.Float4OID && f.Kind == table.Float32:
		return appendBinaryFloat32
	case oid == pgtype.Float8OID && f.Schema.Type() == connectapi.TypeFloat64:
		return appendBinaryFloat64
	case oid == pgtype.NumericOID && f.HasScale && keepsAllDigits:
		return e.appendBinaryDecimal
	case oid == pgtype.DateOID && f.Kind == table.Date && f.Unit > 0:
		return appendBinaryDate
	case oid == pgtype.TimestamptzOID && f.hasZonedText() && f.IsText():
		return appendBinaryZonedTimestamp
	case (oid == pgtype.TimestampOID || oid == pgtype.TimestamptzOID) && !f.IsText() && e.keepsTimestamps():
		return e.appendBinaryTimestamp
	}
	return nil
}

// CopyEncoder is like BinaryEncoder, but also encodes arrays with one dimension. Only COPY can take those, since other
// statements get the cells of a column as an array themselves. For SQLite, it encodes the values of [sqldb.BulkRows].
func (e *Encoder) CopyEncoder() BinaryEncoder {
	if e.dialect == sqldb.SQLite && !e.isForOriginals {
		return e.bulkEncoder()
	}
	if e.field.Kind != table.Array || e.element == nil || e.isForOriginals || e.column.IsPrepared || e.column.HasFullSchema {
		return e.BinaryEncoder()
	}

	of := e.element.column
	encode, oid := e.element.BinaryEncoder(), of.binaryType().OID
	if isOnlyLikeText := oid == pgtype.TextOID && of.Type != "text"; encode == nil || isOnlyLikeText {
		return nil
	}
	return func(dst []byte, v connectapi.Value) ([]byte, bool) { return appendBinaryArray(dst, v, oid, encode) }
}

func appendBinaryArray(dst []byte, v connectapi.Value, elementType uint32, encode BinaryEncoder) (_ []byte, fits bool) {
	const dimensions, flags, lowerBound = 1, 0, 1
	var length uint32
	for _, n := range [...]uint32{dimensions, flags, elementType, length, lowerBound} {
		dst = binary.BigEndian.AppendUint32(dst, n)
	}

	in, schema, lengthAt := v.Reader(), v.Schema(), len(dst)-8
	for count := in.Block(schema); count > 0; count = in.Block(schema) {
		for range count {
			if dst, fits = encode.AppendField(dst, in.Value(schema.Elem())); !fits {
				return nil, false
			}
			length++
		}
	}
	binary.BigEndian.PutUint32(dst[lengthAt:], length)
	return dst, in.Err() == nil
}

// keepsTimestamps reports whether the field has timestamps that are neither rounded nor moved to another time zone.
func (e *Encoder) keepsTimestamps() bool {
	k := e.field.Kind
	isMoved := (k == table.Instant) != (e.column.Kind == table.Instant) && e.zone != time.UTC
	return (k == table.Instant || k == table.Timestamp) && e.field.Unit >= time.Microsecond && !isMoved
}

func (e *Encoder) appendBinaryText(dst []byte, v connectapi.Value) ([]byte, bool) {
	text := v.Encoded()
	return append(dst, text...), utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 && !e.losesSpaces(text)
}

func appendBinaryJSON(dst []byte, v connectapi.Value) ([]byte, bool) {
	const version = 1
	text := v.Encoded()
	return append(append(dst, version), text...), utf8.Valid(text) && !bytes.Contains(text, []byte(`\u0000`))
}

func appendBinaryUUID(dst []byte, v connectapi.Value) ([]byte, bool) {
	text := v.Encoded()
	if !isUsualUUID(text) {
		return nil, false
	}

	var err error
	for _, digits := range [...][]byte{text[:8], text[9:13], text[14:18], text[19:23], text[24:]} {
		if dst, err = hex.AppendDecode(dst, digits); err != nil {
			return nil, false
		}
	}
	return dst, true
}

func appendBinaryBytes(dst []byte, v connectapi.Value) ([]byte, bool) {
	return append(dst, v.Encoded()...), true
}

func appendBinaryBool(dst []byte, v connectapi.Value) ([]byte, bool) {
	isTrue, err := v.Bool()
	if isTrue {
		return append(dst, 1), err == nil
	}
	return append(dst, 0), err == nil
}

// appendBinaryFlag appends an integer that is 0 or 1 as a boolean.
func appendBinaryFlag(dst []byte, v connectapi.Value) ([]byte, bool) {
	n, err := v.Int64()
	return append(dst, byte(n)), err == nil && (n == 0 || n == 1)
}

func appendBinaryInt16(dst []byte, v connectapi.Value) ([]byte, bool) {
	n, err := v.Int64()
	return binary.BigEndian.AppendUint16(dst, uint16(n)), err == nil && n == int64(int16(n))
}

func appendBinaryInt32(dst []byte, v connectapi.Value) ([]byte, bool) {
	n, err := v.Int64()
	return binary.BigEndian.AppendUint32(dst, uint32(n)), err == nil && n == int64(int32(n))
}

func appendBinaryInt64(dst []byte, v connectapi.Value) ([]byte, bool) {
	n, err := v.Int64()
	return binary.BigEndian.AppendUint64(dst, uint64(n)), err == nil
}

func appendBinaryWholeDecimal(dst []byte, v connectapi.Value) ([]byte, bool) {
	n, isSmall := table.SmallUnscaled(v.Encoded())
	return binary.BigEndian.AppendUint64(dst, uint64(n)), isSmall
}

func appendBinaryFloat32(dst []byte, v connectapi.Value) ([]byte, bool) {
	f, err := v.Float64()
	return binary.BigEndian.AppendUint32(dst, math.Float32bits(float32(f))), err == nil
}

func appendBinaryFloat64(dst []byte, v connectapi.Value) ([]byte, bool) {
	f, err := v.Float64()
	return binary.BigEndian.AppendUint64(dst, math.Float64bits(f)), err == nil
}

func (e *Encoder) appendBinaryDecimal(dst []byte, v connectapi.Value) ([]byte, bool) {
	if n, isSmall := table.SmallUnscaled(v.Encoded()); isSmall {
		return appendBinaryUnscaled(dst, n, e.field.Scale)
	}
	return nil, false
}

// appendBinaryUnscaled appends a decimal of up to 64 bits. The format has its digits in groups of four, counted from the
// point. Before them are their number, the power of 10,000 of the first one, the sign and the scale.
func appendBinaryUnscaled(dst []byte, n int64, scale int) ([]byte, bool) {
	const maxSmallScale = 64
	if scale < 0 || scale > maxSmallScale {
		return nil, false
	}

	size, sign := uint64(n), 0
	if n < 0 {
		size, sign = -size, 0x4000
	}

	groups := make([]uint16, 0, 6) // the last one is first
	if digits := scale % 4; digits > 0 {
		limit := [...]uint64{1, 10, 100, 1000}[digits]
		groups, size = append(groups, uint16(size%limit*(10_000/limit))), size/limit
	}
	for ; size > 0; size /= 10_000 {
		groups = append(groups, uint16(size%10_000))
	}

	for _, n := range [...]int{len(groups), len(groups) - 1 - (scale+3)/4, sign, scale} {
		dst = binary.BigEndian.AppendUint16(dst, uint16(n))
	}
	for i := len(groups) - 1; i >= 0; i-- {
		dst = binary.BigEndian.AppendUint16(dst, groups[i])
	}
	return dst, true
}

// These are microseconds since 1970. Before the usual times there is more than one calendar, and after them infinity.
var (
	postgreSQLEpoch = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	firstUsualTime  = time.Date(1583, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	endOfUsualTimes = time.Date(10_000, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
)

// sinceEpoch returns the microseconds since PostgreSQL's epoch for so many units since 1970.
func sinceEpoch(n int64, unit time.Duration) (micros int64, isUsual bool) {
	perUnit := unit.Microseconds()
	return n*perUnit - postgreSQLEpoch, firstUsualTime/perUnit <= n && n < endOfUsualTimes/perUnit
}

func appendBinaryDate(dst []byte, v connectapi.Value) ([]byte, bool) {
	n, err := v.Int64()
	micros, isUsual := sinceEpoch(n, day)
	return binary.BigEndian.AppendUint32(dst, uint32(micros/day.Microseconds())), err == nil && isUsual
}

func (e *Encoder) appendBinaryTimestamp(dst []byte, v connectapi.Value) ([]byte, bool) {
	n, err := v.Int64()
	micros, isUsual := sinceEpoch(n, e.field.Unit)
	return binary.BigEndian.AppendUint64(dst, uint64(micros)), err == nil && isUsual
}

// appendBinaryZonedTimestamp appends a timestamp in UTC, as Debezium writes it.
func appendBinaryZonedTimestamp(dst []byte, v connectapi.Value) ([]byte, bool) {
	t, isInUTC := table.ParseUTC(v.Encoded())
	micros, isUsual := sinceEpoch(t.UnixMicro(), time.Microsecond)
	isPlain := isInUTC && len(v.Encoded()) <= len(time.DateTime+".999999Z")
	return binary.BigEndian.AppendUint64(dst, uint64(micros)), isPlain && isUsual
}
