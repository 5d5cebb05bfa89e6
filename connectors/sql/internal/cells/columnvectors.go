package cells

import (
	"bytes"
	"encoding/binary"
	"math"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// VectorEncoder appends what [Encoder.CopyEncoder] does, for the value that a vector has in a row. The value is not null.
type VectorEncoder func(dst []byte, row int) (_ []byte, fits bool)

// VectorEncoder returns the encoder for a vector. general is the result of [Encoder.CopyEncoder].
//
// The general encoder needs each number as an encoded value, and checks the values one by one. So the common types have
// shortcuts, which check the whole vector once. A vector with an unusual value takes no shortcut.
func (e *Encoder) VectorEncoder(v *columns.Vector, general BinaryEncoder) VectorEncoder {
	shortcut := e.shortcutForPostgreSQL
	if e.dialect == sqldb.SQLite {
		shortcut = e.shortcutForSQLite
	}
	if encode := shortcut(v); encode != nil {
		return encode
	}

	var scratch []byte
	return func(dst []byte, row int) ([]byte, bool) {
		return general(dst, v.ValueAt(row, e.field.Schema, &scratch))
	}
}

func isWithin(v *columns.Vector, lowest, highest int64) bool {
	low, high := v.Bounds()
	return lowest <= low && high <= highest
}

// microsPerTick returns the microseconds in one unit of a vector. It returns 0 unless the vector has only usual dates
// or timestamps.
func (e *Encoder) microsPerTick(v *columns.Vector) (micros int64) {
	if v.Form == columns.Instant {
		micros = 1
	} else if v.Form == columns.Integer && e.field.Kind.HasDate() {
		micros = e.field.Unit.Microseconds()
	}

	if micros == 0 || !isWithin(v, firstUsualTime/micros, endOfUsualTimes/micros-1) {
		return 0
	}
	return micros
}

// shortcutForPostgreSQL relies on [Encoder.BinaryEncoder], which has found that the field belongs into the column.
func (e *Encoder) shortcutForPostgreSQL(v *columns.Vector) VectorEncoder {
	isInteger, tick, scale := v.Form == columns.Integer, e.microsPerTick(v), e.field.Scale
	switch oid := e.column.binaryType().OID; {
	case oid == pgtype.TextOID && v.Form == columns.Text && bytes.IndexByte(v.Data, 0) < 0:
		return func(dst []byte, row int) ([]byte, bool) {
			text := v.BytesAt(row)
			return append(dst, text...), e.column.Size < 0 || !e.losesSpaces(text)
		}
	case oid == pgtype.NumericOID && v.Form == columns.Decimal:
		return func(dst []byte, row int) ([]byte, bool) { return appendBinaryUnscaled(dst, v.Numbers[row], scale) }

	case oid == pgtype.BoolOID && v.Form.HasNumbers() && isWithin(v, 0, 1):
		return bigEndian(v, 1, 1, 0)
	case oid == pgtype.Int2OID && isInteger && isWithin(v, math.MinInt16, math.MaxInt16):
		return bigEndian(v, 2, 1, 0)
	case oid == pgtype.Int4OID && isInteger && isWithin(v, math.MinInt32, math.MaxInt32):
		return bigEndian(v, 4, 1, 0)
	case oid == pgtype.Int8OID && isInteger, oid == pgtype.Float8OID && v.Form == columns.Float64:
		return bigEndian(v, 8, 1, 0)
	case oid == pgtype.DateOID && tick == day.Microseconds():
		return bigEndian(v, 4, 1, postgreSQLEpoch/tick)
	case (oid == pgtype.TimestampOID || oid == pgtype.TimestamptzOID) && tick > 0:
		return bigEndian(v, 8, tick, postgreSQLEpoch)
	}
	return nil
}

// bigEndian returns an encoder that appends each number times a factor, less an origin, in size bytes.
func bigEndian(v *columns.Vector, size int, factor, origin int64) VectorEncoder {
	numbers, unusedBits := v.Numbers, uint(64-8*size)
	return func(dst []byte, row int) ([]byte, bool) {
		return binary.BigEndian.AppendUint64(dst, uint64(numbers[row]*factor-origin)<<unusedBits)[:len(dst)+size], true
	}
}

func (e *Encoder) shortcutForSQLite(v *columns.Vector) VectorEncoder {
	const maxExact = 999_999_999_999_999 // it has exactSQLiteDigits
	f, c := &e.field, e.column
	hasStrings := f.Kind == table.String || f.Kind == table.UUID

	switch tick := e.microsPerTick(v); {
	case c.IsPrepared, e.typed != nil:
		return nil
	case v.Form == columns.Text && hasStrings && c.Kind == table.String && !e.makesNumbers:
		return func(dst []byte, row int) ([]byte, bool) {
			return append(append(dst, sqldb.BulkText), v.BytesAt(row)...), true
		}
	case v.Form == columns.Integer && f.Kind.IsInteger() && !f.IsUnsigned && c.Kind == table.Int64:
		return func(dst []byte, row int) ([]byte, bool) { return sqldb.AppendBulkInteger(dst, v.Numbers[row]), true }
	case v.Form == columns.Float64 && c.Kind == table.Float64:
		return func(dst []byte, row int) ([]byte, bool) {
			number := math.Float64frombits(uint64(v.Numbers[row]))
			return sqldb.AppendBulkFloat(dst, number), math.Abs(number) <= math.MaxFloat64
		}

	// SQLite would parse the text of a decimal while it has the database locked. Both operands are exact, so the quotient
	// is the nearest float. A key is left to SQLite's parser, by which its changes will look for it.
	case v.Form == columns.Decimal && c.Kind == table.Decimal && !f.IsKey && 0 <= f.Scale && f.Scale <= exactSQLiteDigits:
		divisor := math.Pow10(f.Scale)
		if isWithin(v, -maxExact, maxExact) {
			return func(dst []byte, row int) ([]byte, bool) {
				return sqldb.AppendBulkFloat(dst, float64(v.Numbers[row])/divisor), true
			}
		}
	case tick > 0 && c.Kind.HasDate():
		return func(dst []byte, row int) ([]byte, bool) {
			dst, err := e.appendTimestamp(append(dst, sqldb.BulkText), time.UnixMicro(v.Numbers[row]*tick).UTC(), f.Kind)
			return dst, err == nil
		}
	}
	return nil
}
