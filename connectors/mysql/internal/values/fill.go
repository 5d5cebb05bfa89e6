package values

import (
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Fill returns the encoded field that older rows got when a selected column was added, or nil if that is not known exactly.
//
// The log has only the statement, and the server converts its literal in ways that depend on the session, such as its time zone
// and sql_mode. So only literals that need no conversion count.
func (t *Table) Fill(index int) []byte {
	c := t.columns[index]

	var value []byte
	switch {
	case c.IsGenerated || c.IsAutoIncrement:
	case c.Default.Kind == schema.NoDefault && !c.IsNullable && c.hasPlainZero():
		value = c.encodeZero()
	case c.hasPlainDefault():
		value = c.encodeDefault()
	}

	if value == nil || !c.schema.Optional() {
		return value
	}
	return append(connectapi.AppendNotNull(nil), value...)
}

// hasPlainZero reports whether the column's implicit default is the number 0 or the empty text.
func (c *column) hasPlainZero() bool {
	return slices.Contains([]family{integerFamily, decimalFamily, floatFamily, textFamily}, c.family) && !c.IsJSON
}

var (
	plainInteger = regexp.MustCompile(`^-?\d+$`)
	plainDecimal = regexp.MustCompile(`^-?\d+(\.\d+)?$`)
	plainFloat   = regexp.MustCompile(`^(0|-?[1-9]\d{0,5})(\.0+)?$`)
	plainASCII   = regexp.MustCompile(`^[ -\[\]-~]*$`) // without the backslash
	plainText    = regexp.MustCompile(`^[ -\[\]-~\x{a0}-\x{fffc}]*$`)
)

// hasPlainDefault reports whether the server stores the column's default as it is written.
func (c *column) hasPlainDefault() bool {
	text := c.Default.Text
	if c.Default.Kind == schema.BinaryDefault {
		return c.family == bitFamily
	}
	if c.Default.Kind != schema.StringDefault && c.Default.Kind != schema.NumberDefault {
		return false
	}

	switch isString := c.Default.Kind == schema.StringDefault; c.family {
	case integerFamily:
		return plainInteger.MatchString(text)
	case bitFamily:
		return !isString && plainInteger.MatchString(text)
	case decimalFamily:
		return plainDecimal.MatchString(text)
	case floatFamily:
		return plainFloat.MatchString(text)
	case dateFamily:
		isDate := isWrittenAs(time.DateOnly, text)
		return isString && (c.Type == "date" && isDate || c.Type == "datetime" && (isDate || isWrittenAs(time.DateTime, text)))
	case enumFamily:
		return isString && slices.Contains(c.Labels, text)
	case textFamily:
		isStorable := plainASCII.MatchString(text) && c.Charset != "swe7" || plainText.MatchString(text) && strings.HasPrefix(c.Charset, "utf8")
		isCut := strings.HasSuffix(c.Type, "char") && utf8.RuneCountInString(text) > c.Length
		mayBeNull := text == "" && c.IsNullable && c.options.IsMariaDB // with EMPTY_STRING_IS_NULL
		return isString && isStorable && !isCut && !mayBeNull
	}
	return false
}

// isWrittenAs reports whether a text is a valid time from the year 1000 on, with exactly the given layout.
func isWrittenAs(layout, text string) bool {
	at, err := time.Parse(layout, text)
	return err == nil && at.Year() >= 1000 && at.Format(layout) == text
}
