package sink

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// PostgreSQL spends a quarter of an upsert on reading numbers and times from text. So the usual ones are sent in its
// binary format. Any other text is left to the server, which then also refuses what is wrong.

// arrayFormat is a type of PostgreSQL's arrays.
type arrayFormat struct {
	arrayOID, elementOID uint32

	// appendCell appends a cell in the binary format of the elements, and reports whether it could.
	appendCell func(dst, cell []byte) ([]byte, bool)
}

var textFormat = arrayFormat{pgtype.TextArrayOID, pgtype.TextOID, appendUnchanged}

// arrayFormats has the formats by the type of the column.
var arrayFormats = map[string]arrayFormat{
	"bytea":                       {pgtype.ByteaArrayOID, pgtype.ByteaOID, appendUnchanged},
	"boolean":                     {pgtype.BoolArrayOID, pgtype.BoolOID, appendBinaryBool},
	"smallint":                    {pgtype.Int2ArrayOID, pgtype.Int2OID, binaryInteger(2)},
	"integer":                     {pgtype.Int4ArrayOID, pgtype.Int4OID, binaryInteger(4)},
	"bigint":                      {pgtype.Int8ArrayOID, pgtype.Int8OID, binaryInteger(8)},
	"double precision":            {pgtype.Float8ArrayOID, pgtype.Float8OID, appendBinaryFloat},
	"numeric":                     {pgtype.NumericArrayOID, pgtype.NumericOID, appendBinaryNumeric},
	"timestamp without time zone": {pgtype.TimestampArrayOID, pgtype.TimestampOID, binaryTimestamp("")},
	"timestamp with time zone":    {pgtype.TimestamptzArrayOID, pgtype.TimestamptzOID, binaryTimestamp("+00:00")},
}

// appendArray appends one column of the rows as an array, and returns its type.
func (b *batch) appendArray(dst []byte, columnType string, rows []*change, index int) (_ []byte, oid uint32) {
	if format, ok := arrayFormats[columnType]; ok {
		if array, fits := b.appendArrayAs(dst, format, rows, index); fits {
			return array, format.arrayOID
		}
	}

	dst, _ = b.appendArrayAs(dst, textFormat, rows, index)
	return dst, textFormat.arrayOID
}

func (b *batch) appendArrayAs(dst []byte, format arrayFormat, rows []*change, index int) (_ []byte, fits bool) {
	const dimensions, mayHaveNulls, firstIndex = 1, 1, 1
	for _, n := range [...]uint32{dimensions, mayHaveNulls, format.elementOID, uint32(len(rows)), firstIndex} {
		dst = binary.BigEndian.AppendUint32(dst, n)
	}

	for _, row := range rows {
		const nullLength = math.MaxUint32
		dst = binary.BigEndian.AppendUint32(dst, nullLength)
		cell, isNull := b.value(row, index)
		if isNull {
			continue
		}

		start := len(dst)
		if dst, fits = format.appendCell(dst, cell); !fits {
			return nil, false
		}
		binary.BigEndian.PutUint32(dst[start-4:], uint32(len(dst)-start))
	}
	return dst, true
}

func appendUnchanged(dst, cell []byte) ([]byte, bool) { return append(dst, cell...), true }

func appendBinaryBool(dst, cell []byte) ([]byte, bool) {
	if string(cell) != "0" && string(cell) != "1" {
		return nil, false
	}
	return append(dst, cell[0]-'0'), true
}

func binaryInteger(size int) func(dst, cell []byte) ([]byte, bool) {
	return func(dst, cell []byte) ([]byte, bool) {
		n, err := strconv.ParseInt(string(cell), 10, 8*size)
		var all [8]byte
		binary.BigEndian.PutUint64(all[:], uint64(n))
		return append(dst, all[len(all)-size:]...), err == nil
	}
}

func appendBinaryFloat(dst, cell []byte) ([]byte, bool) {
	if _, _, isPlain := splitPlainNumber(cell); !isPlain {
		return nil, false
	}
	f, err := strconv.ParseFloat(string(cell), 64)
	return binary.BigEndian.AppendUint64(dst, math.Float64bits(f)), err == nil
}

// appendBinaryNumeric appends a decimal as groups of four digits. The server removes those at the ends that are zero.
func appendBinaryNumeric(dst, cell []byte) ([]byte, bool) {
	whole, fraction, isPlain := splitPlainNumber(cell)
	if !isPlain {
		return nil, false
	}

	sign := 0
	if cell[0] == '-' {
		sign = 0x4000
	}
	wholeGroups, fractionGroups := (len(whole)+3)/4, (len(fraction)+3)/4
	for _, n := range [...]int{wholeGroups + fractionGroups, wholeGroups - 1, sign, len(fraction)} {
		dst = binary.BigEndian.AppendUint16(dst, uint16(n))
	}

	const zeros = "000"
	digits := append(make([]byte, 0, maxPlainNumber+2*len(zeros)), zeros[:4*wholeGroups-len(whole)]...)
	digits = append(append(append(digits, whole...), fraction...), zeros...)
	for ; len(digits) >= 4; digits = digits[4:] {
		dst = binary.BigEndian.AppendUint16(dst, uint16(valueOfDigits(digits[:4])))
	}
	return dst, true
}

// maxPlainNumber is a length at which no number is too large or too small for a float64.
const maxPlainNumber = 48

// splitPlainNumber returns the digits before and after the point of a number like -12.50.
func splitPlainNumber(cell []byte) (whole, fraction []byte, isPlain bool) {
	whole, fraction, _ = bytes.Cut(bytes.TrimPrefix(cell, []byte("-")), []byte("."))
	return whole, fraction, len(cell) <= maxPlainNumber && len(whole) > 0 && areDigits(whole) && areDigits(fraction)
}

func areDigits(text []byte) bool {
	for _, b := range text {
		if b < '0' || b > '9' {
			return false
		}
	}
	return true
}

func valueOfDigits(digits []byte) (n int) {
	for _, b := range digits {
		n = 10*n + int(b-'0')
	}
	return n
}

var postgreSQLEpoch = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMicro()

// binaryTimestamp returns a function for cells like 2026-12-27 10:30:00.25 that end with the suffix.
func binaryTimestamp(suffix string) func(dst, cell []byte) ([]byte, bool) {
	return func(dst, cell []byte) ([]byte, bool) {
		cell, hasSuffix := bytes.CutSuffix(cell, []byte(suffix))
		const seconds, maxLength = len(time.DateTime), len(time.DateTime + ".999999")
		if !hasSuffix || len(cell) < seconds || len(cell) > maxLength || cell[len(time.DateOnly)] != ' ' ||
			bytes.IndexByte(cell, ',') >= 0 {
			return nil, false
		}

		// Go has a fast parser only for RFC 3339.
		text := append(append(make([]byte, 0, maxLength+1), cell...), 'Z')
		text[len(time.DateOnly)] = 'T'
		t, err := time.Parse(time.RFC3339, string(text))
		return binary.BigEndian.AppendUint64(dst, uint64(t.UnixMicro()-postgreSQLEpoch)), err == nil && t.Year() > 0
	}
}
