package filereader

import (
	"bytes"
	"encoding/hex"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// A cell that goes into an existing column is read as that column's type. If the whole column of the file looks like that type,
// it is converted as usual. Otherwise its cells stay texts, and the target parses or refuses each of them.

// ColumnKind is what a column of an existing table holds: text, number, boolean, time, bytes, json or other.
type ColumnKind = string

// Declared describes the table that a file will go into.
type Declared struct {
	Kinds map[string]ColumnKind // by the names of the file's columns, in lower case

	// IsPending says that the caller only wants the names of the columns so far, so that an ambiguous value is no error.
	IsPending bool
}

// declaredKind returns "" unless the kind of a column is declared.
func (f *file) declaredKind(column string) ColumnKind {
	if f.Declared == nil {
		return ""
	}
	return f.Declared.Kinds[strings.ToLower(column)]
}

// declaredSchemaOf is like schemaOf, and heeds Options.Declared.
func (p *Profile) declaredSchemaOf(f *file, column int) *connectapi.Schema {
	kind := f.declaredKind(p.names[column])
	if kind == pollspec.TextColumn {
		return connectapi.OptionalStringSchema
	}
	return schemaFor(kind, p.schemaOf(f, column))
}

// declaredJSONSchema returns the struct for the objects of a file.
func (f *file) declaredJSONSchema() *connectapi.Schema {
	return withFields(f.Profile.schema, func(field connectapi.Field) *connectapi.Schema {
		kind := f.declaredKind(field.Name)
		if kind == pollspec.JSONColumn || kind == pollspec.OtherColumn && field.Schema.Name() == jsonName {
			return jsonSchema
		}
		return schemaFor(kind, field.Schema)
	})
}

// schemaFor returns an inferred schema if it has the exact values for a kind of column, and otherwise that of a text.
func schemaFor(kind ColumnKind, inferred *connectapi.Schema) *connectapi.Schema {
	c, _ := newConverter(connectapi.Field{Schema: inferred}) // each inferred type has one
	isExactNumber := c.kind == booleanKind || c.kind == integerKind || c.kind == decimalKind

	switch {
	case kind == pollspec.BytesColumn:
		return connectapi.OptionalBytesSchema
	case kind == "", inferred == emptySchema,
		kind == pollspec.TimeColumn && c.kind >= dateKind,
		kind == pollspec.NumberColumn && isExactNumber,
		kind == pollspec.BooleanColumn && c.kind == booleanKind:
		return inferred
	}
	return connectapi.OptionalStringSchema
}

// declare makes a converter of texts prepare them for a kind of column. cells is nil for JSON.
func (c *converter) declare(kind ColumnKind, cells *columnProfile) {
	if c.kind != textKind || kind == "" || kind == pollspec.TextColumn || kind == pollspec.JSONColumn {
		return
	}

	c.kind, c.declared = literalKind, kind
	if kind == pollspec.NumberColumn && cells != nil && (!cells.point.isRefuted || !cells.comma.isRefuted) {
		c.kind = numeralKind
	}
}

// isVerbatim reports whether white space and words such as NA are part of a cell's value.
func (c *converter) isVerbatim() bool {
	return c.kind == textKind || c.declared == pollspec.BytesColumn
}

// literal returns a cell as all databases spell it.
func (c *converter) literal(text []byte) []byte {
	switch {
	case c.kind == numeralKind:
		if n, ok := parseNumber(text, c.decimalMark); ok {
			n.whole = bytes.TrimLeft(n.whole, "0")
			digits, _ := n.appendDigits(nil, 0)
			if len(n.whole) > 0 { // appendDigits has put a zero before it
				digits = bytes.Replace(digits, []byte("0"), nil, 1)
			}
			if len(n.fraction) > 0 {
				digits = append(append(digits, '.'), n.fraction...)
			}
			return append(digits, n.exponent...)
		}

	case c.declared == pollspec.BooleanColumn:
		switch strings.ToLower(string(text)) {
		case "t", "true", "y", "yes", "on":
			return []byte("1")
		case "f", "false", "n", "no", "off":
			return []byte("0")
		}

	case c.declared == pollspec.BytesColumn && bytes.HasPrefix(text, []byte(`\x`)):
		if decoded, err := hex.AppendDecode(nil, bytes.ReplaceAll(text, []byte(`\x`), nil)); err == nil {
			return decoded
		}
	}
	return text
}
