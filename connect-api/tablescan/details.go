package tablescan

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A canonical text is the same for equal values, such as 1.5 and 1.50. But a target that stores them differently is outdated if
// it has the wrong one. So a sink names the details that each column keeps ([table.Limits.Details]), and both sides make their
// texts with types that have those details ([table.Type.WithDetails]).
//
// Keys and matches have no details. They select rows in all targets and in other tables, for which 1.5 and 1.50 may be one key.

// plainTypes has, for each column of a table, its type without details. That is nil for a column whose values have none.
type plainTypes []*table.Type

func plainTypesOf(d *tablestream.Definition) plainTypes {
	types := make(plainTypes, len(d.Columns))
	for i, c := range d.Columns {
		if t := table.TypeOf(c.Schema.Schema); t.HasDetails() {
			types[i] = t
		}
	}
	return types
}

// withoutDetails returns the canonical text for a text of a column, which may be nil.
func (p plainTypes) withoutDetails(column int, text []byte) []byte {
	if column >= len(p) || p[column] == nil || text == nil {
		return text
	}
	return appendWithoutDetails([]byte{}, p[column], text)
}

func appendWithoutDetails(dst []byte, t *table.Type, text []byte) []byte {
	if t.Kind != table.Array && t.Kind != table.Map && t.Kind != table.Struct {
		return AppendText(dst, t, text)
	}

	// This is a text of AppendList or AppendEntries, in which all names and parts are quoted.
	part := t.Elem
	for rest := string(text); rest != ""; {
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			dst, rest = append(dst, rest[0]), rest[1:]
			continue
		}
		inner, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		rest = rest[len(quoted):]

		isName := strings.HasPrefix(rest, ":")
		if i := slices.IndexFunc(t.Fields, func(f table.Field) bool { return f.Name == inner }); isName && i >= 0 {
			part = t.Fields[i].Type
		}
		if isName || part == nil || !part.HasDetails() {
			dst = append(dst, quoted...)
		} else {
			dst = appendQuoted(dst, appendWithoutDetails([]byte{}, part, []byte(inner)))
		}
	}
	return dst
}

// AppendShape appends the canonical text of a Geometry.
func AppendShape(dst []byte, t *table.Type, wkb []byte, srid int64) []byte {
	return hex.AppendEncode(appendSRID(dst, t, srid), wkb)
}

func appendSRID(dst []byte, t *table.Type, srid int64) []byte {
	isKept := t.Details.Has(table.KeepsSRID) || t.Details.Has(table.KeepsProjectedSRID) && !table.IsInDegrees(srid)
	if !isKept || srid == 0 {
		return dst
	}
	return fmt.Appendf(dst, "SRID=%d;", srid)
}

// appendShapeText appends the canonical text for hexadecimal digits, which may follow a prefix such as "SRID=4326;".
func appendShapeText(dst []byte, t *table.Type, text []byte) []byte {
	prefix, digits, hasPrefix := bytes.Cut(text, []byte(";"))
	if !hasPrefix {
		return append(dst, text...)
	}
	srid, _ := strconv.ParseInt(strings.TrimPrefix(string(prefix), "SRID="), 10, 64)
	return append(appendSRID(dst, t, srid), digits...)
}

// trimScale removes the zeros at the end of a decimal's fraction, except for those that are details of its type.
func trimScale(t *table.Type, text []byte) []byte {
	const shortDigits = 34

	switch {
	case t.Details.Has(table.KeepsScale):
		return text
	case !t.Details.Has(table.KeepsShortScale):
		return trimFraction(text)
	}

	significant := bytes.TrimLeft(text, "-0.")
	surplus := len(significant) - bytes.Count(significant, []byte(".")) - shortDigits
	kept := max(len(text)-max(surplus, 0), len(trimFraction(text)))
	return bytes.TrimSuffix(text[:kept], []byte("."))
}
