package values

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/mysql/internal/charset"
)

// decoder reads a value that is not null, and appends it encoded. raw does not include a length. If the format has a
// fixed size, raw has that size.
type decoder func(dst, raw []byte) ([]byte, error)

// A decoder returns one of these errors to ask for the column's fallback.
var (
	errInvalidDate = errors.New("the date is zero or impossible")
	errNoValue     = errors.New("the value is empty")
)

// appendField appends a value as a field of a row. Its error is for addOriginal.
func (c *column) appendField(dst []byte, decode decoder, raw []byte) ([]byte, error) {
	extended := dst
	if c.IsNullable {
		extended = connectapi.AppendNotNull(dst)
	}

	extended, err := decode(extended, raw)
	if err != nil {
		return c.appendWithOriginal(dst, extended, err)
	}
	return extended, nil
}

// appendAfterError appends the fallback, if the error of a decoder allows it.
func (c *column) appendAfterError(dst []byte, err error) ([]byte, error) {
	switch {
	case errors.Is(err, errNoValue):
		return c.appendNull(dst)
	case errors.Is(err, errInvalidDate) && c.isInKey && c.options.OnFailure != nil:
		err = c.options.OnFailure(c.fullName, fmt.Errorf("%w, so different rows may get the same key", err))
	case errors.Is(err, errInvalidDate) && c.replacesZeroDates:
		err = c.notify(NoticeWantedNull)
	case errors.Is(err, errInvalidDate) && c.IsNullable:
		err = c.notify(NoticeNullDate)
	case errors.Is(err, errInvalidDate):
		err = c.notify(NoticeInvalidDate)
	case errors.Is(err, types.ErrOutOfRange) && c.options.OnFailure != nil:
		err = c.options.OnFailure(c.fullName, err)
	}

	if err != nil {
		return nil, c.wrap(err)
	}
	return append(dst, c.fallback...), nil
}

func (c *column) wrap(err error) error {
	return fmt.Errorf("reading column %s of type %s: %w", c.fullName, c.Type, err)
}

// appendNull appends the field for SQL's NULL.
func (c *column) appendNull(dst []byte) ([]byte, error) {
	if !c.IsNullable {
		if err := c.notify(noticeNull); err != nil {
			return nil, c.wrap(err)
		}
	}
	return append(dst, c.fallback...), nil
}

func (c *column) notify(what string) error {
	if c.onNotice == nil {
		return nil
	}
	return c.onNotice(c.fullName, what)
}

// integerDecoder returns the decoder for a little-endian integer with the column's signedness.
func (c *column) integerDecoder() decoder {
	if c.IsUnsigned {
		return func(dst, raw []byte) ([]byte, error) { return c.appendUnsigned(dst, littleEndian(raw)) }
	}
	return func(dst, raw []byte) ([]byte, error) { return c.appendSigned(dst, signedLittleEndian(raw)), nil }
}

func (c *column) appendSigned(dst []byte, n int64) []byte {
	switch {
	case c.isFlag && c.schemaType == connectapi.TypeBoolean:
		return connectapi.AppendBool(dst, n != 0)
	case c.isFlag && n != 0:
		return connectapi.AppendInt(dst, 1)
	default:
		return connectapi.AppendInt(dst, n)
	}
}

func (c *column) appendUnsigned(dst []byte, n uint64) (_ []byte, err error) {
	if c.schemaType == connectapi.TypeBytes {
		return types.AppendUnsignedDecimal(dst, n), nil
	}

	if n > math.MaxInt64 && !c.isFlag {
		err = c.notify(NoticeNegative)
	}
	return c.appendSigned(dst, int64(n)), err
}

// decodeFloat reads a float of four or eight bytes.
func (c *column) decodeFloat(dst, raw []byte) ([]byte, error) {
	return c.appendFloat(dst, readFloat(raw)), nil
}

func readFloat(raw []byte) float64 {
	if len(raw) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(raw)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(raw))
}

func (c *column) appendFloat(dst []byte, number float64) []byte {
	if c.schemaType == connectapi.TypeFloat32 {
		return connectapi.AppendFloat32(dst, float32(number))
	}
	return connectapi.AppendFloat64(dst, number)
}

// decodeBits reads a big-endian BIT.
func (c *column) decodeBits(dst, raw []byte) ([]byte, error) {
	if len(raw) > 8 {
		return nil, errMalformed
	}
	return c.appendBits(dst, bigEndian(raw)), nil
}

func (c *column) appendBits(dst []byte, n uint64) []byte {
	if c.Length == 1 {
		return connectapi.AppendBool(dst, n != 0)
	}

	var buffer [8]byte
	binary.LittleEndian.PutUint64(buffer[:], n)
	return connectapi.AppendBytes(dst, buffer[:(c.Length+7)/8])
}

// appendDate appends a DATE, a DATETIME, or a TIMESTAMP in UTC.
func (c *column) appendDate(dst []byte, t types.DateTime) ([]byte, error) {
	if uint(t.Year) > 9999 || t.Month > 12 || t.Day > 31 || t.Clock >= 24*time.Hour {
		return nil, errMalformed
	}

	var changed error
	switch {
	case t.IsValid():
		if t.Year < 100 && c.options.AdjustYears && c.fallbackDate == nil {
			changed = c.originalOfDate(t, nil)
			t.Year = expandYear(t.Year)
		}
	case c.fallbackDate != nil:
		if c.isInKey {
			changed = c.originalOfDate(t, nil)
		}
		t = *c.fallbackDate
	case c.modes.time != types.TimeStructured:
		return nil, c.originalOfDate(t, errInvalidDate)
	}

	switch c.Type {
	case "date":
		return c.modes.time.AppendDate(dst, t), changed
	case "datetime":
		dst, err := c.modes.time.AppendTimestamp(dst, t, c.digits)
		return dst, cmp.Or(err, changed)
	default:
		return c.modes.time.AppendZoned(dst, t, c.digits), changed
	}
}

// appendYear appends a YEAR. Of MariaDB's YEAR(2) only two digits count, because a query returns no more.
func (c *column) appendYear(dst []byte, year int) []byte {
	hasTwoDigits := year > 0 && year < 100
	if hasTwoDigits || c.Length == 2 {
		year = expandYear(year % 100)
	}
	return connectapi.AppendInt(dst, int64(year))
}

// expandYear returns the year that the servers take two digits to mean.
func expandYear(year int) int {
	if year < 70 {
		return year + 2000
	}
	return year + 1900
}

func (c *column) appendTime(dst []byte, d time.Duration) ([]byte, error) {
	if d.Abs() >= timeLimit {
		return nil, errMalformed
	}
	return c.modes.time.AppendTime(dst, d, c.digits)
}

// decodeText reads text in the column's character set.
func (c *column) decodeText(dst, raw []byte) ([]byte, error) {
	return c.appendText(dst, c.charset, raw)
}

// decodeUTF8 reads text that the server has converted already.
func (c *column) decodeUTF8(dst, raw []byte) ([]byte, error) {
	if len(raw) == 0 {
		return connectapi.AppendString(dst, ""), c.originalOfEmptyLabel()
	}
	if string(raw) == invalidLabel && c.hasEmptyLabel() {
		return c.appendLabels(dst, 0)
	}
	return c.appendText(dst, charset.UTF8, raw)
}

func (c *column) appendText(dst []byte, from *charset.Decoder, text []byte) ([]byte, error) {
	switch {
	case !from.IsUnchanged(text):
	case c.Charset == "sjis" && slices.Contains(text, '\\'): // the server would write its other backslash
		return connectapi.AppendBytes(dst, text), c.originalOfText(from, text, true)
	default:
		return connectapi.AppendBytes(dst, text), nil
	}

	dst, start := types.BeginBytes(dst)
	dst, isValid := from.Append(dst, text)
	isReplaced := !isValid || c.options.ChecksTexts && from.LossOf(text) == charset.LossOfCharacter
	if isReplaced && !c.options.LeavesLossesToSinks {
		if err := c.notify(NoticeInvalidText); err != nil {
			return nil, err
		}
	}
	return types.EndBytes(dst, start), c.originalOfText(from, text, isValid)
}

// decodeBinary reads bytes. It restores the zeros that the log cuts from the end of a BINARY.
func (c *column) decodeBinary(dst, raw []byte) ([]byte, error) {
	hasFixedSize := c.Type == "binary" || c.Type == "char"
	if !hasFixedSize || len(raw) >= c.Length {
		return c.modes.binary.Append(dst, raw), nil
	}

	var padded [255]byte
	copy(padded[:], raw)
	return c.modes.binary.Append(dst, padded[:min(c.Length, len(padded))]), nil
}

// appendLabels appends an ENUM by its number, or a SET by its bits.
func (c *column) appendLabels(dst []byte, n uint64) ([]byte, error) {
	highest := n
	if c.family == setFamily {
		highest = uint64(bits.Len64(n))
	}

	switch {
	case highest > uint64(len(c.Labels)):
		return nil, fmt.Errorf("the row has label %d of %d: %w", highest, len(c.Labels), errOtherDefinition)
	case n == 0:
		return connectapi.AppendString(dst, ""), c.originalOfInvalidLabel()
	case c.family == enumFamily:
		return connectapi.AppendString(dst, c.Labels[n-1]), nil
	}

	dst, start := types.BeginBytes(dst)
	for ; n != 0; n &= n - 1 {
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst = append(dst, c.Labels[bits.TrailingZeros64(n)]...)
	}
	return types.EndBytes(dst, start), nil
}

// decodeGeometry reads an SRID of four bytes, followed by well-known binary (WKB).
func (c *column) decodeGeometry(dst, raw []byte) ([]byte, error) {
	const sridSize, headerSize, pointSize = 4, 5, 16
	if len(raw) == 0 { // in rows that are older than a NOT NULL column
		return nil, errNoValue
	}
	if len(raw) < sridSize+headerSize {
		return nil, errTruncated
	}
	srid, wkb := signedLittleEndian(raw[:sridSize]), raw[sridSize:]

	if c.Type == "point" {
		if len(wkb) != headerSize+pointSize {
			return nil, fmt.Errorf("%w: the geometry is not a point", types.ErrOutOfRange)
		}

		read := littleEndian
		if wkb[0] == 0 {
			read = bigEndian
		}
		dst = connectapi.AppendFloat64(dst, math.Float64frombits(read(wkb[headerSize:headerSize+8])))
		dst = connectapi.AppendFloat64(dst, math.Float64frombits(read(wkb[headerSize+8:])))
		dst = connectapi.AppendNotNull(dst)
	}

	dst = connectapi.AppendBytes(dst, wkb)
	if srid == 0 {
		return connectapi.AppendNull(dst), nil
	}
	return connectapi.AppendInt(connectapi.AppendNotNull(dst), srid), nil
}

// decodeVector reads little-endian floats, which is how the elements of the array are encoded too.
func decodeVector(dst, raw []byte) ([]byte, error) {
	if len(raw)%4 != 0 {
		return nil, errMalformed
	}

	if len(raw) > 0 {
		dst = append(connectapi.AppendBlock(dst, len(raw)/4), raw...)
	}
	return connectapi.AppendEnd(dst), nil
}

// bytesDecoder returns the decoder for the families that are the same bytes in every form, or else nil.
func (c *column) bytesDecoder() decoder {
	switch c.family {
	case binaryFamily:
		return c.decodeBinary
	case bitFamily:
		return c.decodeBits
	case geometryFamily:
		return c.decodeGeometry
	case vectorFamily:
		return decodeVector
	default:
		return nil
	}
}
