package cells

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Selection returns the expression with which a replica's column is read for its [Decoder].
func Selection(d sqldb.Dialect, column string, t *table.Type) string {
	switch {
	case d == sqldb.SQLite: // the driver would convert the values of a column whose type it knows
		return "+" + d.Quote(column)
	case d.IsMySQL() && (t.Kind == table.Float32 || t.Kind == table.Float64): // it may be printed with fewer digits
		return d.Quote(column) + " * 1e0"
	}
	return d.Quote(column)
}

// Literal returns the SQL literal for a value of a [tablescan.Lookup]. In PostgreSQL it is a string.
func Literal(d sqldb.Dialect, t *table.Type, text string) string {
	switch isPostgreSQL := d == sqldb.PostgreSQL; {
	case isPostgreSQL && t.Kind == table.Bytes:
		return `E'\\x` + text + "'"
	case isPostgreSQL:
		return "E'" + strings.NewReplacer(`\`, `\\`, "'", "''").Replace(text) + "'"
	case t.Kind.IsNumber():
		return text
	case t.Kind == table.Bytes:
		return "x'" + text + "'"
	case t.Kind.HasDate():
		return "'" + strings.Replace(strings.TrimSuffix(text, "Z"), "T", " ", 1) + "'"
	case d == sqldb.SQLite:
		return "'" + strings.ReplaceAll(text, "'", "''") + "'"
	}
	return fmt.Sprintf("_utf8mb4 x'%x'", text)
}

// Decoder appends the canonical text for what a replica's column has, which is not null. It undoes the work of an [Encoder].
type Decoder func(dst, stored []byte) []byte

// NewDecoder returns the decoder for a column with a type that a dialect has chosen.
func NewDecoder(d sqldb.Dialect, native string, t *table.Type) Decoder {
	switch isPostgreSQL := d == sqldb.PostgreSQL; {
	case t.Kind == table.String, t.Kind.IsInteger():
		return func(dst, stored []byte) []byte { return append(dst, stored...) }
	case strings.HasSuffix(native, "[]"):
		element := NewDecoder(d, strings.TrimSuffix(native, "[]"), t.Elem)
		return func(dst, stored []byte) []byte { return appendArrayText(dst, stored, element) }
	case isPostgreSQL && native == "POINT":
		return appendPointText
	case native == "BYTEA":
		return func(dst, stored []byte) []byte { return append(dst, bytes.TrimPrefix(stored, []byte(`\x`))...) }
	case d.IsMySQL() && t.Kind == table.Geometry:
		return func(dst, stored []byte) []byte { return appendMySQLShape(dst, t, stored) }
	case t.Kind == table.Bytes, t.Kind == table.Geometry:
		return hex.AppendEncode
	case t.Kind == table.Bits && strings.HasSuffix(native, "BLOB"):
		return func(dst, stored []byte) []byte {
			return tablescan.AppendValue(dst, t, connectapi.NewValue(t.Schema, stored))
		}
	case t.Kind == table.Bits && d.IsMySQL():
		return func(dst, stored []byte) []byte { return new(big.Int).SetBytes(stored).Append(dst, 2) }
	}
	return func(dst, stored []byte) []byte { return tablescan.AppendText(dst, t, stored) }
}

// appendMySQLShape appends a geometry of MySQL, which is its SRID followed by its well-known binary.
func appendMySQLShape(dst []byte, t *table.Type, stored []byte) []byte {
	const sridBytes = 4
	if len(stored) < sridBytes {
		return hex.AppendEncode(dst, stored)
	}
	return tablescan.AppendShape(dst, t, stored[sridBytes:], int64(binary.LittleEndian.Uint32(stored)))
}

// appendPointText appends a point such as (1.5,2) as its well-known binary.
func appendPointText(dst, stored []byte) []byte {
	wkb := []byte{1, 1, 0, 0, 0} // little-endian, and a point
	for coordinate := range bytes.SplitSeq(bytes.Trim(stored, "()"), []byte(",")) {
		f, _ := strconv.ParseFloat(string(coordinate), 64)
		wkb = binary.LittleEndian.AppendUint64(wkb, math.Float64bits(f))
	}
	return hex.AppendEncode(dst, wkb)
}

// plainShapeDecoder returns the decoder that turns a value of PostGIS, which is read as BYTEA, into plain well-known binary.
func plainShapeDecoder(t *table.Type) Decoder {
	const headerBytes, sridBytes, hasSRID = 5, 4, 0x20 // the flag is in the last byte of the little-endian header

	return func(dst, stored []byte) []byte {
		var srid int64
		extended, _ := hex.AppendDecode(nil, bytes.TrimPrefix(stored, []byte(`\x`)))
		if len(extended) >= headerBytes+sridBytes && extended[headerBytes-1]&hasSRID != 0 {
			srid = int64(binary.LittleEndian.Uint32(extended[headerBytes:]))
		}
		return tablescan.AppendShape(dst, t, table.PlainWKB(extended), srid)
	}
}

// appendArrayText appends an array of one dimension as PostgreSQL prints it, such as {1,NULL,"a b"}.
func appendArrayText(dst, stored []byte, decode Decoder) []byte {
	rest, isPlain := bytes.CutPrefix(stored, []byte("{"))
	if !isPlain {
		return append(dst, stored...)
	}

	var elements [][]byte
	for len(rest) > 1 { // the last byte is the brace
		element, isQuoted := []byte{}, rest[0] == '"'
		for inQuotes := false; len(rest) > 1 && (inQuotes || rest[0] != ','); rest = rest[1:] {
			switch rest[0] {
			case '"':
				inQuotes = !inQuotes
			case '\\':
				rest = rest[1:]
				element = append(element, rest[0])
			default:
				element = append(element, rest[0])
			}
		}
		rest = rest[min(1, len(rest)):]

		if !isQuoted && string(element) == "NULL" {
			elements = append(elements, nil)
		} else {
			elements = append(elements, decode([]byte{}, element))
		}
	}
	return tablescan.AppendList(dst, elements)
}
