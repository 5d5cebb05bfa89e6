package sqlite

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablesource"
)

// schemasOf returns the schemas for a declared type, from the narrowest to one that holds all values.
func schemasOf(declared string) []*connectapi.Schema {
	integer, float, text := connectapi.OptionalInt64Schema, connectapi.OptionalFloat64Schema, connectapi.OptionalStringSchema
	all := []*connectapi.Schema{connectapi.OptionalBooleanSchema, integer, float, text, connectapi.OptionalBytesSchema}
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(strings.ToUpper(declared), part) })
	}

	first := text // also of dates, for which SQLite has no type
	switch {
	case has("BOOL"):
		first = connectapi.OptionalBooleanSchema
	case has("INT"), declared == "":
		first = integer
	case has("BLOB"):
		first = connectapi.OptionalBytesSchema
	case has("REAL", "FLOA", "DOUB", "NUM", "DEC"): //nolint:misspell // SQLite looks for these letters
		first = float
	}
	return all[slices.Index(all, first):]
}

// fitRow gives the values of a row the Go types of their columns' schemas.
func fitRow(columns []tablesource.Column, values []any) error {
	var misfits []string
	for i, c := range columns {
		if values[i] == nil {
			continue
		}
		var isExact bool
		if values[i], isExact = fit(values[i], c.Schema.Type()); !isExact {
			misfits = append(misfits, c.Name)
		}
	}
	if misfits != nil {
		return &tablesource.MisfitError{Columns: misfits}
	}
	return nil
}

// fit converts a value, and reports whether the type holds it exactly.
func fit(value any, to connectapi.Type) (any, bool) {
	const maxExactFloat = 1 << 53
	n, isInteger := value.(int64)
	_, isBlob := value.([]byte)

	switch to {
	case connectapi.TypeBoolean:
		return n == 1, isInteger && (n == 0 || n == 1)
	case connectapi.TypeInt64:
		return value, isInteger
	case connectapi.TypeFloat64:
		if isInteger {
			return float64(n), -maxExactFloat <= n && n <= maxExactFloat
		}
		_, isFloat := value.(float64)
		return value, isFloat
	case connectapi.TypeString:
		text := textOf(value)
		return text, !isBlob && utf8.ValidString(text)
	}
	return []byte(textOf(value)), true
}

// textOf returns "" for null.
func textOf(value any) string {
	switch v := value.(type) {
	case int64:
		return strconv.FormatInt(v, 10)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case []byte:
		return string(v)
	case string:
		return v
	}
	return ""
}
