package values

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// This file converts literals to a column's type as the servers do. It is used for defaults, and for the expressions
// of a user's snapshot query.

var errNotConvertible = fmt.Errorf("%w: it can't be converted to the column's type", types.ErrOutOfRange)

// encodeDefault returns the column's default as an encoded field without a marker, or nil if it is not known.
func (c *column) encodeDefault() []byte {
	if c.IsGenerated || c.IsAutoIncrement || c.family == identifierFamily {
		return nil
	}

	var encoded []byte
	var err error
	switch literal := c.shownDefault(); literal.Kind {
	case schema.StringDefault:
		encoded, err = c.appendStringLiteral(nil, literal.Text)
	case schema.NumberDefault:
		encoded, err = c.appendNumberLiteral(nil, literal.Text)
	case schema.BinaryDefault:
		encoded, err = c.appendHexLiteral(nil, literal.Text)
	case schema.NowDefault:
		if c.family == dateFamily && !c.IsNullable {
			encoded, err = c.appendDate(nil, epoch)
		}
	}

	switch {
	case errors.Is(err, errInvalidDate) && !c.IsNullable:
		return c.encodeZero()
	case err != nil:
		return nil
	default:
		return encoded
	}
}

var beyondUTF8MB3 = regexp.MustCompile(`[\x{10000}-\x{10ffff}]`)

// shownDefault returns as much of the default as SHOW CREATE TABLE tells. That way, a schema does not depend on where
// the column's definition came from.
func (c *column) shownDefault() schema.Default {
	literal := c.Default

	switch {
	case c.Type == "float" && c.Scale == schema.NoLength && literal.Kind != schema.BinaryDefault:
		const shownDigits = 6
		if number, err := strconv.ParseFloat(literal.Text, 32); err == nil {
			literal.Text = strconv.FormatFloat(number, 'g', shownDigits, 64)
		}

	case c.family == textFamily && c.options.IsMariaDB:
		literal.Text = beyondUTF8MB3.ReplaceAllString(literal.Text, "?")

	case c.family == binaryFamily && c.options.IsMariaDB:
		// MariaDB shows bytes that are not text as question marks.
		raw := []byte(literal.Text)
		if literal.Kind == schema.BinaryDefault {
			raw, _ = parseHex(literal.Text)
		}
		if !utf8.Valid(raw) || slices.Contains(raw, '?') {
			return schema.Default{}
		}
	}
	return literal
}

func parseHex(text string) ([]byte, error) {
	return hex.DecodeString(strings.Repeat("0", len(text)%2) + text)
}

func (c *column) appendHexLiteral(dst []byte, text string) ([]byte, error) {
	raw, err := parseHex(text)
	if err != nil {
		return nil, errNotConvertible
	}

	switch c.family {
	case integerFamily, yearFamily, floatFamily, decimalFamily, bitFamily:
		return c.appendNumberLiteral(dst, new(big.Int).SetBytes(raw).String())
	case textFamily:
		raw, _ = c.charset.Append(nil, raw)
	}
	return c.appendStringLiteral(dst, string(raw))
}

func (c *column) appendStringLiteral(dst []byte, text string) ([]byte, error) {
	if decode := c.bytesDecoder(); decode != nil {
		return decode(dst, []byte(text))
	}

	switch c.family {
	case yearFamily:
		if text == "0" || text == "00" { // unlike the number 0
			text = "2000"
		}
		return c.appendNumberLiteral(dst, text)
	case integerFamily, floatFamily, decimalFamily:
		return c.appendNumberLiteral(dst, text)
	case dateFamily:
		return c.appendDateLiteral(dst, strings.TrimSpace(text))
	case timeFamily:
		return c.appendTimeLiteral(dst, strings.TrimSpace(text))
	case enumFamily, setFamily:
		return c.appendLabelsLiteral(dst, strings.TrimRight(text, " "))
	}

	if c.Type == "char" {
		text = strings.TrimRight(text, " ")
	}
	return c.decodeUTF8(dst, []byte(text))
}

var numberPattern = regexp.MustCompile(`^[-+]?(?:\d+|\d+\.|\d*\.(\d+))([eE][-+]?\d{1,3})?$`)

func (c *column) appendNumberLiteral(dst []byte, text string) ([]byte, error) {
	match := numberPattern.FindStringSubmatch(strings.TrimSpace(text))
	if match == nil {
		return nil, errNotConvertible
	}
	number, ok := new(big.Rat).SetString(match[0])
	if !ok {
		return nil, errNotConvertible
	}

	switch c.family {
	case integerFamily, yearFamily, bitFamily, enumFamily, setFamily:
		return c.appendIntegerLiteral(dst, roundedText(number, 0))
	case decimalFamily:
		return c.modes.decimal.Append(dst, []byte(roundedText(number, c.digits)))
	case floatFamily:
		return c.appendFloat(dst, c.roundFloat(number)), nil
	}

	digits := len(match[1])
	if hasExponent := match[2] != ""; hasExponent {
		digits, _ = number.FloatPrec()
	}
	return c.appendStringLiteral(dst, roundedText(number, digits))
}

// roundedText returns a number with the given digits after the point. Zero has no sign.
func roundedText(number *big.Rat, digits int) string {
	text := number.FloatString(digits)
	if strings.Trim(text, "-0.") == "" {
		return strings.TrimPrefix(text, "-")
	}
	return text
}

func (c *column) roundFloat(number *big.Rat) float64 {
	rounded, _ := number.Float64()
	if c.Scale != schema.NoLength {
		whole, unit := math.Floor(rounded), math.Pow10(c.Scale)
		rounded = whole + math.RoundToEven((rounded-whole)*unit)/unit
	}

	if c.Type == "float" {
		return float64(float32(rounded))
	}
	return rounded
}

// integerSizes contains the number of bytes of each integer type.
var integerSizes = map[string]int{"tinyint": 1, "smallint": 2, "mediumint": 3, "int": 4, "bigint": 8, "year": 2}

func (c *column) appendIntegerLiteral(dst []byte, text string) ([]byte, error) {
	size, ok := integerSizes[c.Type]
	if !ok {
		size = 8
	}

	if c.family == integerFamily && !c.IsUnsigned {
		n, err := strconv.ParseInt(text, 10, 8*size)
		if err != nil {
			return nil, errNotConvertible
		}
		return c.appendSigned(dst, n), nil
	}

	n, err := strconv.ParseUint(text, 10, 8*size)
	switch {
	case err != nil:
		return nil, errNotConvertible
	case c.family == bitFamily:
		return c.appendBits(dst, n), nil
	case c.family == enumFamily, c.family == setFamily:
		return c.appendLabels(dst, n)
	case c.family == yearFamily:
		return c.appendYear(dst, int(n)), nil
	default:
		return c.appendUnsigned(dst, n)
	}
}

// appendLabelsLiteral appends labels in the spelling and the order of the column's definition.
func (c *column) appendLabelsLiteral(dst []byte, text string) ([]byte, error) {
	if c.family == enumFamily {
		if index := c.findLabel(text); index >= 0 {
			return c.appendLabels(dst, uint64(index+1))
		}
		return c.appendIntegerLiteral(dst, text)
	}

	var members uint64
	for label := range strings.SplitSeq(text, ",") {
		if index := c.findLabel(label); index >= 0 {
			members |= 1 << index
		} else if label != "" {
			return c.appendIntegerLiteral(dst, text)
		}
	}
	return c.appendLabels(dst, members)
}

func (c *column) findLabel(text string) int {
	if index := slices.Index(c.Labels, text); index >= 0 {
		return index
	}
	return slices.IndexFunc(c.Labels, func(label string) bool { return strings.EqualFold(label, text) })
}

// The groups of a date are year, month, day, hours, minutes, seconds, fraction and offset.
var datePatterns = []*regexp.Regexp{
	regexp.MustCompile(`^(\d{4}|\d\d)(\d\d)(\d\d)(?:T?(\d\d)(\d\d)(\d\d)(?:\.(\d*))?)?()$`),
	regexp.MustCompile(`^(\d{1,4})\W(\d\d?)\W(\d\d?)` +
		`(?:[T\W]+(\d\d?)(?:\W(\d\d?)(?:\W(\d\d?)(?:\.(\d*))?([-+]\d\d:\d\d)?)?)?)?$`),
}

// The groups of a time are sign, days, hours, minutes, seconds and fraction.
var timePatterns = []*regexp.Regexp{
	regexp.MustCompile(`^(-?)()(\d{0,3}?)(\d{0,2}?)(\d\d?)(?:\.(\d*))?$`),
	regexp.MustCompile(`^(-?)(?:(\d\d?) +)?(\d{1,3})(?::(\d\d?)(?::(\d\d?)(?:\.(\d*))?)?)?$`),
}

// findGroups returns the groups of the first pattern that matches, or nil.
func findGroups(patterns []*regexp.Regexp, text string) []string {
	for _, pattern := range patterns {
		if match := pattern.FindStringSubmatch(text); match != nil {
			return match[1:]
		}
	}
	return nil
}

// groupNumber returns the number in a group of digits, or 0 if the group is empty.
func groupNumber(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

func (c *column) appendDateLiteral(dst []byte, text string) ([]byte, error) {
	if strings.Trim(text, "0-:. ") == "" {
		return c.appendDate(dst, types.DateTime{})
	}
	groups := findGroups(datePatterns, text)
	if groups == nil {
		return nil, errNotConvertible
	}

	t := types.DateTime{Year: groupNumber(groups[0]), Month: groupNumber(groups[1]), Day: groupNumber(groups[2])}
	if len(groups[0]) == 2 {
		t.Year = expandYear(t.Year)
	}

	t.Clock = c.parseClock(groups[3:7])
	if zone, err := time.Parse("-07:00", groups[7]); err == nil {
		_, offset := zone.Zone()
		t.Clock -= time.Duration(offset) * time.Second
	}

	if t.IsValid() { // rounding and the offset may have changed the day
		t = types.DateTimeOf(t.Time())
	}
	return c.appendDate(dst, t)
}

func (c *column) appendTimeLiteral(dst []byte, text string) ([]byte, error) {
	groups := findGroups(timePatterns, text)
	if groups == nil {
		return nil, errNotConvertible
	}

	d := time.Duration(groupNumber(groups[1]))*24*time.Hour + c.parseClock(groups[2:])
	if groups[0] == "-" {
		d = -d
	}
	return c.appendTime(dst, d)
}

// parseClock adds up hours, minutes, seconds and fraction. MariaDB cuts off excess digits, and MySQL rounds them.
func (c *column) parseClock(groups []string) time.Duration {
	d := time.Duration(groupNumber(groups[0]))*time.Hour +
		time.Duration(groupNumber(groups[1]))*time.Minute +
		time.Duration(groupNumber(groups[2]))*time.Second +
		time.Duration(groupNumber((groups[3] + "000000000")[:9]))

	if c.options.IsMariaDB {
		return d.Truncate(fractionUnit(c.Scale))
	}
	return d.Round(fractionUnit(c.Scale))
}
