package ddl

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"unicode/utf8"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// translateDefault returns what follows DEFAULT for a column from another kind of server, or "" if that is null.
func (d designer) translateDefault(c *replica.Column, sql string) (string, error) {
	value, err := d.translateTerm(sql, nil)
	switch kind := c.Type.Kind; {
	case err != nil || value.class == nullClass:
		return "", err
	case value.isNow && kind == table.Date:
		return "(CURRENT_DATE)", nil
	case value.isNow && d.Dialect.IsMySQL(): // it needs the precision of its column
		_, digits, _ := sqldb.ParseType(c.Native)
		return fmt.Sprintf("CURRENT_TIMESTAMP(%d)", max(digits, 0)), nil
	case value.isNow:
		return value.sql, nil
	case value.literal == nil:
		return "(" + value.sql + ")", nil
	}
	return d.translateConstant(c, value)
}

func (d designer) translateConstant(c *replica.Column, value term) (string, error) {
	text, kind := *value.literal, c.Type.Kind
	isLargeInMySQL := d.Dialect.IsMySQL() && (strings.HasPrefix(c.Native, "LONG") || c.Native == "JSON")

	switch {
	case kind.HasDate() && (strings.HasPrefix(text, "0000") || strings.Contains(text, "-00")):
		return "", errors.New("it is no valid date")
	case value.class == bytesClass && (kind == table.Bool || kind == table.Bits):
		return d.translateBits(c, text)
	case value.class == bytesClass && (kind == table.String || kind == table.Enum): // MySQL prints a default with an emoji in this way
		decoded, err := hex.DecodeString(text)
		if err != nil || !utf8.Valid(decoded) || bytes.IndexByte(decoded, 0) >= 0 {
			return "", errors.New("it is no text in UTF-8")
		}
		return QuoteText(d.Dialect, string(decoded)), nil
	case strings.HasPrefix(strings.ToLower(c.Conversion.To), "timestamp") && d.Dialect == sqldb.PostgreSQL && kind == table.Timestamp: // a type without a zone ignores it
		return QuoteText(d.Dialect, text+" "+cmp.Or(c.Conversion.Zone, "UTC")), nil
	case kind.IsInteger() && d.kindOf(c) == table.Duration:
		return QuoteText(d.Dialect, text+" microseconds"), nil
	case isLargeInMySQL && !d.becomesEnumInMySQL(c):
		return "(" + value.sql + ")", nil
	case d.Dialect == sqldb.PostgreSQL && kind == table.Instant:
		return QuoteText(d.Dialect, text+"+00"), nil // the source has printed it in UTC
	case d.Dialect == sqldb.PostgreSQL && d.isBoolean(c, d.details(c)): // it fits a number too, should the column have other values
		return QuoteText(d.Dialect, text), nil
	case kind.IsNumber() && plainNumber.MatchString(text) && c.Native != "TEXT":
		return text, nil
	}
	return value.sql, nil
}

// translateBits returns the default of a column of bits in MySQL, whose value has some hexadecimal digits.
func (d designer) translateBits(c *replica.Column, digits string) (string, error) {
	bits, _ := new(big.Int).SetString("0"+digits, 16) // the tokenizer has checked them
	switch {
	case c.Type.Kind == table.Bool:
		return map[bool]string{true: "TRUE", false: "FALSE"}[bits.Sign() != 0], nil
	case d.Dialect == sqldb.PostgreSQL:
		return fmt.Sprintf("B'%0*b'", c.Type.Length, bits), nil
	}
	return "", fmt.Errorf("%s has no bit strings", d.Dialect)
}
