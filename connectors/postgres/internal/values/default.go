package values

import (
	"regexp"
	"strings"
)

// generatedDefaults has the types whose defaults Debezium puts into schemas, besides enums. The texts stand for a
// default that a function computes.
var generatedDefaults = map[string]string{
	"bit":         "0",
	"bool":        "f",
	"bpchar":      "",
	"date":        "1970-01-01",
	"float4":      "0",
	"float8":      "0",
	"int2":        "0",
	"int4":        "0",
	"int8":        "0",
	"interval":    "00:00:00",
	"json":        "{}",
	"jsonb":       "{}",
	"numeric":     "0.0",
	"text":        "",
	"time":        "00:00:00",
	"timestamp":   "1970-01-01 00:00:00",
	"timestamptz": "1970-01-01 00:00:00+00",
	"uuid":        "00000000-0000-0000-0000-000000000000",
	"varbit":      "0",
	"varchar":     "",
	"xml":         "",
}

const (
	quotedPattern = `B?'((?:[^']|'')*)'`
	barePattern   = `(-?[0-9]+(?:\.[0-9]+)?|true|false)`

	// castPattern matches a cast such as ::character varying(5), ::s."Mood" or ::time(3) with time zone.
	castPattern = `::(?:"[^"]*"|[\w$.]|\([0-9,-]+\)| (?:varying|precision|with(?:out)? time zone|` +
		`year|month|day|hour|minute|second|to))+`
)

var (
	// constantExpression matches a literal with any casts and parentheses.
	constantExpression = regexp.MustCompile(`^\(*(?:` + quotedPattern + `|` + barePattern + `)(?:\)|` + castPattern + `)*$`)

	// functionExpression matches what begins with the call of a function, and the functions that have no parentheses.
	functionExpression = regexp.MustCompile(`^\(?[\w.]+\(|^(?:CURRENT_[A-Z]+|LOCALTIME|LOCALTIMESTAMP)$`)
)

// encodeDefault returns the encoded default of a column, or nil if it has none that can be sent.
func encodeDefault(c Column, encode encoder) []byte {
	text, ok := defaultText(c)
	if !ok {
		return nil
	}

	value, err := encode(nil, []byte(text))
	if err != nil {
		return nil
	}
	return value
}

// defaultText returns a default as the text of a value.
func defaultText(c Column) (text string, ok bool) {
	generated, hasDefaults := generatedDefaults[c.Type.knownName()]
	if !hasDefaults && !c.Type.IsEnum || len(c.Default) > maxSchemaText {
		return "", false
	}

	if match := constantExpression.FindStringSubmatch(c.Default); match != nil {
		return strings.ReplaceAll(match[1], "''", "'") + match[2], true
	}

	// A converter may put the default in the place of null. So a column that can be null gets none that is made up.
	return generated, hasDefaults && !c.IsNullable && functionExpression.MatchString(c.Default)
}
