package source

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/limits/shorten"
)

// maxIntegerDigits is the precision up to which every NUMERIC fits into 64 bits.
const maxIntegerDigits = 18

// unfit returns the error for a value that its field can't have.
func unfit(text []byte, what string) error {
	return fmt.Errorf("%q is not %s; correct it, or read the column as text through a view or a query",
		shorten.End(string(text), 40), what)
}

func newEncoder(cfg Config, db *sqldb.DB, c sqldb.Column) encoder {
	// MariaDB's Java driver takes these for booleans, and MySQL's for numbers.
	if db.Dialect == sqldb.MariaDB && (c.Declaration == "tinyint(1)" || c.Declaration == "bit(1)") {
		return encoder{connectapi.BooleanSchema, func(dst, text []byte) ([]byte, error) {
			dst = connectapi.AppendBool(dst, string(text) != "0" && string(text) != "\x00")
			if c.Declaration == "tinyint(1)" && string(text) != "0" && string(text) != "1" {
				return dst, errNoBoolean
			}
			return dst, nil
		}}
	}

	k := kindOf(db.Dialect, c)
	mayHaveNoType := db.Dialect == sqldb.SQLite && c.Declaration == ""
	if mayHaveNoType && k == integer64 {
		return encoder{connectapi.Int64Schema, appendExactInteger}
	}
	if mayHaveNoType && k == float64Kind {
		return encoder{connectapi.Float64Schema, appendExactFloat}
	}

	switch k {
	case text:
		return encoder{connectapi.StringSchema, appendText}
	case integer8, integer16, integer32, integer64:
		return integerEncoder(k)
	case boolean:
		return encoder{connectapi.BooleanSchema, appendBoolean}
	case float32Kind:
		return encoder{connectapi.Float32Schema, appendFloat32}
	case float64Kind:
		return encoder{connectapi.Float64Schema, appendFloat64}
	case numeric:
		return numericEncoder(cfg, c, cfg.numericMapping())
	case decimal:
		return numericEncoder(cfg, c, "none")
	case binary:
		return encoder{connectapi.BytesSchema, func(dst, text []byte) ([]byte, error) {
			return connectapi.AppendBytes(dst, text), nil
		}}
	case hexBinary:
		return encoder{connectapi.BytesSchema, appendHex}
	case mySQLBits:
		return bitsEncoder(c)
	case guid:
		return encoder{connectapi.StringSchema, appendGUID}
	default:
		return temporalEncoder(cfg, db, k)
	}
}

func appendText(dst, text []byte) ([]byte, error) {
	if !utf8.Valid(text) {
		return connectapi.AppendBytes(dst, bytes.ToValidUTF8(text, []byte("\uFFFD"))), errInvalidText
	}
	return connectapi.AppendBytes(dst, text), nil
}

func integerEncoder(k kind) encoder {
	bits := 8 << (k - integer8)
	schemas := []*connectapi.Schema{
		connectapi.Int8Schema, connectapi.Int16Schema, connectapi.Int32Schema, connectapi.Int64Schema,
	}
	return encoder{schemas[k-integer8], func(dst, text []byte) ([]byte, error) {
		n, err := strconv.ParseInt(string(text), 10, bits)
		if err != nil {
			return nil, unfit(text, fmt.Sprintf("an integer of %d bits", bits))
		}
		return connectapi.AppendInt(dst, n), nil
	}}
}

func appendBoolean(dst, text []byte) ([]byte, error) {
	value, err := strconv.ParseBool(string(text))
	if err != nil {
		return nil, unfit(text, "a boolean")
	}
	return connectapi.AppendBool(dst, value), nil
}

func appendFloat32(dst, text []byte) ([]byte, error) {
	value, err := strconv.ParseFloat(string(text), 32)
	if err != nil {
		return nil, unfit(text, "a number")
	}
	return connectapi.AppendFloat32(dst, float32(value)), nil
}

func appendFloat64(dst, text []byte) ([]byte, error) {
	value, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return nil, unfit(text, "a number")
	}
	return connectapi.AppendFloat64(dst, value), nil
}

// appendExactInteger is for a column of SQLite that has the type of its first value. A later one may be the text 007.
func appendExactInteger(dst, text []byte) ([]byte, error) {
	var buffer [20]byte
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || !bytes.Equal(strconv.AppendInt(buffer[:0], n, 10), text) {
		return nil, unfit(text, "an integer of 64 bits")
	}
	return connectapi.AppendInt(dst, n), nil
}

// appendExactFloat is like appendExactInteger. It also refuses an integer that a float would round.
func appendExactFloat(dst, text []byte) ([]byte, error) {
	var buffer [32]byte
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil || !bytes.Equal(strconv.AppendFloat(buffer[:0], f, 'f', -1, 64), text) {
		return nil, unfit(text, "a float of 64 bits")
	}
	return connectapi.AppendFloat64(dst, f), nil
}

func appendHex(dst, text []byte) ([]byte, error) {
	dst, start := types.BeginBytes(dst)
	dst, err := hex.AppendDecode(dst, bytes.TrimPrefix(text, []byte(`\x`)))
	return types.EndBytes(dst, start), err
}

// bitsEncoder returns the encoder for MySQL's BIT. Only tables say how many bits it has.
func bitsEncoder(c sqldb.Column) encoder {
	schema, size := connectapi.Int8Schema, 1
	if c.Size > 8 {
		schema, size = connectapi.Int64Schema, 8
	}
	return encoder{schema, func(dst, text []byte) ([]byte, error) {
		var n int64
		for _, b := range text {
			n = n<<8 | int64(b)
		}
		if len(text) > size {
			return nil, fmt.Errorf("it has more than 8 bits; select it as %s + 0", c.Name)
		}
		if size == 1 {
			n = int64(int8(n))
		}
		return connectapi.AppendInt(dst, n), nil
	}}
}

func appendGUID(dst, text []byte) ([]byte, error) {
	if len(text) != 16 {
		return nil, unfit(text, "a uniqueidentifier")
	}
	b := slices.Clone(text)
	for _, part := range [][]byte{b[:4], b[4:6], b[6:8]} { // these are little-endian
		slices.Reverse(part)
	}
	return connectapi.AppendString(dst, fmt.Sprintf("%X-%X-%X-%X-%X", b[:4], b[4:6], b[6:8], b[8:10], b[10:])), nil
}

func numericEncoder(cfg Config, c sqldb.Column, mapping string) encoder {
	switch c.Type { // of SQL Server
	case "money":
		c.Size, c.Scale = 19, 4
	case "smallmoney":
		c.Size, c.Scale = 10, 4
	}
	isUnbounded := c.Size <= 0 || c.Scale > c.Size && c.Scale >= 127
	isSmall := !isUnbounded && c.Size <= maxIntegerDigits
	isBestFit := mapping == "best_fit" || mapping == "best_fit_eager_double"

	switch {
	case isSmall && (c.Scale == 0 && mapping == "precision_only" || c.Scale <= 0 && isBestFit):
		return integerEncoder(integerFor(c.Size - c.Scale))
	case isSmall && isBestFit, mapping == "best_fit_eager_double" && (c.Scale > 0 || isUnbounded):
		return encoder{connectapi.Float64Schema, appendFloat64}
	case !isUnbounded:
		return decimalEncoder(c.Size, c.Scale)
	case cfg.UnboundedNumeric == "scale_127":
		return decimalEncoder(0, 127)
	case cfg.UnboundedNumeric == "variable_scale":
		return encoder{variableScaleSchema, appendVariableScale}
	}
	return encoder{connectapi.StringSchema, appendText}
}

func integerFor(digits int) kind {
	switch {
	case digits > 9:
		return integer64
	case digits > 4:
		return integer32
	case digits > 2:
		return integer16
	}
	return integer8
}

func decimalEncoder(precision, scale int) encoder {
	schema := connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", strconv.Itoa(precision))
	return encoder{schema.MustBuild(), func(dst, text []byte) ([]byte, error) {
		if n, isSmall := parseSmallDecimal(text, scale); isSmall {
			return types.AppendSmallDecimal(dst, n), nil
		}

		number, ok := new(big.Rat).SetString(string(text))
		if !ok || len(bytes.Trim(text, "+-.0123456789eE")) > 0 { // Rat also reads 1/2 and 0x10
			return nil, unfit(text, "a decimal number")
		}
		// Only SQLite has more digits than a column declares.
		rounded, err := connectapi.ParseDecimal(number.FloatString(max(scale, 0)))
		rounded, _ = rounded.Rescale(scale)
		if digits, _ := number.FloatPrec(); err == nil && digits > max(scale, 0) {
			err = errRounded
		}
		return connectapi.AppendBytes(dst, connectapi.AppendUnscaled(nil, rounded.Unscaled)), err
	}}
}

// parseSmallDecimal returns a number without its point, if it has few digits and exactly the scale.
func parseSmallDecimal(text []byte, scale int) (unscaled int64, ok bool) {
	digits, isNegative := bytes.CutPrefix(text, []byte("-"))
	point := len(digits) - scale - 1
	if scale < 0 || len(digits) > maxIntegerDigits || point < 0 || scale > 0 && digits[point] != '.' {
		return 0, false
	}

	for i, digit := range digits {
		if scale > 0 && i == point {
			continue
		}
		if digit < '0' || digit > '9' {
			return 0, false
		}
		unscaled = unscaled*10 + int64(digit-'0')
	}
	if isNegative {
		return -unscaled, true
	}
	return unscaled, true
}

var variableScaleSchema = connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").Version(1).
	Doc("Variable scaled decimal").
	Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema).MustBuild()

func appendVariableScale(dst, text []byte) ([]byte, error) {
	number, err := connectapi.ParseDecimal(string(text))
	if err != nil {
		return nil, unfit(text, "a decimal number")
	}
	dst = connectapi.AppendInt(dst, int64(number.Scale))
	return connectapi.AppendBytes(dst, connectapi.AppendUnscaled(nil, number.Unscaled)), nil
}
