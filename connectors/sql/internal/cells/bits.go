package cells

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// maxBits bounds the zeros that the length in a schema can ask for.
const maxBits = 1 << 16

var errNoBits = errors.New("it is neither a whole number nor a string of 0 and 1, or has more than 64 bits")

// appendAsBits appends the cell of another field for a column of bits. A string has the digits of the bits, and a
// number their value. By itself, MySQL would take both for a value, and PostgreSQL both for digits. The cell may lie
// in the spare capacity of dst.
func (e *Encoder) appendAsBits(dst, cell []byte) (_ []byte, err error) {
	var n uint64
	switch k := e.field.Kind; {
	case k == table.String && e.dialect == sqldb.PostgreSQL:
		return append(dst, cell...), nil
	case k == table.String:
		n, err = strconv.ParseUint(string(cell), 2, 64)
	case k == table.Bytes:
		return e.appendBits(dst, new(big.Int).SetBytes(cell)), nil
	case k.IsNumber(), k == table.Bool:
		n, err = e.bitsOfNumber(cell)
	default:
		err = errNoBits
	}

	if err != nil {
		return nil, errNoBits
	}
	return e.appendBits(dst, new(big.Int).SetUint64(n)), nil
}

// bitsOfNumber returns the bits of a whole number. The JDBC source gives a sign to 8 bits, and to 64.
func (e *Encoder) bitsOfNumber(cell []byte) (uint64, error) {
	whole, err := wholeNumber(cell)
	if err != nil {
		return 0, err
	}

	n, err := strconv.ParseInt(string(whole), 10, 64)
	switch isByte := e.field.Kind == table.Int8 || e.column.Size == 8; {
	case err != nil:
		return strconv.ParseUint(string(whole), 10, 64)
	case isByte && math.MinInt8 <= n && n < 0:
		return uint64(uint8(n)), nil
	}
	return uint64(n), nil
}

// appendBits appends bits as digits for PostgreSQL and for texts, and else as a number.
func (e *Encoder) appendBits(dst []byte, n *big.Int) []byte {
	if e.column.Kind == table.Int64 || e.column.Kind == table.Bits && e.dialect != sqldb.PostgreSQL {
		return append(dst, n.Text(10)...)
	}

	length := e.field.Length
	switch {
	case e.column.Type == "bit":
		length = e.column.Size
	case length > maxBits || e.field.isBitVarying():
		length = 0
	}
	return fmt.Appendf(dst, "%0*b", max(length, 0), n)
}
