package filereader

import (
	"bytes"
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/parquet-go/parquet-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// A cell that goes into an existing column is read as that column's type. If the whole column of the file looks like that type,
// it is converted as usual. Otherwise its cells stay texts, and the target parses or refuses each of them.

// ColumnKind is what a column of an existing table holds: text, number, boolean, time, time text, clock, bits, bytes,
// json, required json or other.
type ColumnKind = string

// Declared describes the table that a file will go into.
type Declared struct {
	Kinds map[string]ColumnKind // by the names of the file's columns, in lower case

	// IsPending says that the caller only wants the names of the columns so far, so that an ambiguous value is no error.
	IsPending bool
}

func (f *file) isPending() bool { return f.Declared != nil && f.Declared.IsPending }

func holdsJSON(kind ColumnKind) bool {
	return kind == copies.JSONColumn || kind == copies.RequiredJSONColumn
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
	keepsSpelling := kind == copies.TimeTextColumn && !p.columns[column].moments.isNotISO && f.Part.Sheet == ""
	if kind == copies.TextColumn || keepsSpelling {
		return connectapi.OptionalStringSchema
	}
	return schemaFor(kind, p.schemaOf(f, column))
}

// declaredJSONSchema returns the struct for the objects of a file.
func (f *file) declaredJSONSchema() *connectapi.Schema {
	return withFields(f.Profile.schema, func(field connectapi.Field) *connectapi.Schema {
		kind := f.declaredKind(field.Name)
		mayBeArray := kind == copies.OtherColumn || kind == copies.BitsColumn
		if holdsJSON(kind) || mayBeArray && field.Schema.Name() == jsonName {
			return jsonSchema
		}

		numbers := f.Profile.jsonNumbers[field.Name]
		if (numbers.HasManyDigits || numbers.IsRoundedAsFloat) && !numbers.HasOtherValues && field.Schema.Type() == connectapi.TypeString {
			f.noteOverlongNumbers(field.Name)
		}
		return schemaFor(kind, field.Schema)
	})
}

var bitsSchema = logical(connectapi.TypeBytes, "io.debezium.data.Bits")

// declaredParquetSchema returns the struct for a Parquet file that Penstock has exported. Parquet has no types for bits and for
// times beyond a day, so only their writer knows the order of the bytes and the unit of the integers. The encoding stays the same.
func (f *file) declaredParquetSchema(s *connectapi.Schema) *connectapi.Schema {
	var restore func(kind ColumnKind, s *connectapi.Schema) *connectapi.Schema
	restore = func(kind ColumnKind, s *connectapi.Schema) *connectapi.Schema {
		restored := s
		switch {
		case s.Name() != "":
		case kind == copies.ClockColumn && s.Type() == connectapi.TypeInt64:
			restored = microTimeSchema
		case kind == copies.BitsColumn && s.Type() == connectapi.TypeBytes:
			restored = bitsSchema
		case kind == copies.BitsColumn && s.Type() == connectapi.TypeArray:
			restored = connectapi.NewArray(restore(kind, s.Elem())).Optional().MustBuild()
		}

		if !s.Optional() {
			return restored.AsRequired()
		}
		return restored
	}
	return withFields(s, func(field connectapi.Field) *connectapi.Schema {
		return restore(f.declaredKind(field.Name), field.Schema)
	})
}

// loosenTypes is for the types that pandas has chosen for lack of better ones. It makes text of the columns that have only nulls, and
// of floats that go into booleans. The target then judges each value, and not the column's type.
func (d *parquetDecoder) loosenTypes() {
	for i, column := range d.parquet.Root().Columns() {
		kind, field := d.file.declaredKind(column.Name()), d.root.children[i]
		if kind == "" || !column.Leaf() || column.Repeated() {
			continue
		}

		value := field
		if column.Optional() {
			value = field.children[0]
		}
		bounds, areKnown := d.parquet.Bounds(field.first)
		physical := column.Type().Kind()
		switch {
		case column.Optional() && areKnown && len(bounds) == 0:
			field.schema, value.leaf = emptySchema, refuseValue
		case kind == copies.BooleanColumn && (physical == parquet.Float || physical == parquet.Double):
			field.schema, value.leaf = connectapi.StringSchema, appendFloatAsText
			if column.Optional() {
				field.schema = connectapi.OptionalStringSchema
			}
		}
	}

	d.root.schema = withFields(d.root.schema, func(f connectapi.Field) *connectapi.Schema {
		return d.root.children[d.root.schema.FieldIndex(f.Name)].schema
	})
}

// refuseValue panics, and recoverDamage reports that.
func refuseValue([]byte, parquet.Value) []byte {
	panic("a column has a value, although its statistics say that it has only nulls")
}

func appendFloatAsText(dst []byte, v parquet.Value) []byte {
	if v.Kind() == parquet.Float {
		return connectapi.AppendString(dst, strconv.FormatFloat(float64(v.Float()), 'g', -1, 32))
	}
	return connectapi.AppendString(dst, strconv.FormatFloat(v.Double(), 'g', -1, 64))
}

// schemaFor returns an inferred schema if it has the exact values for a kind of column, and otherwise that of a text.
func schemaFor(kind ColumnKind, inferred *connectapi.Schema) *connectapi.Schema {
	c, _ := newConverter(connectapi.Field{Schema: inferred}) // each inferred type has one
	isExactNumber := c.kind == booleanKind || c.kind == integerKind || c.kind == decimalKind

	switch {
	case kind == copies.BytesColumn:
		return connectapi.OptionalBytesSchema
	case kind == "", inferred == emptySchema,
		(kind == copies.TimeColumn || kind == copies.TimeTextColumn) && c.kind >= dateKind,
		kind == copies.NumberColumn && isExactNumber,
		kind == copies.BooleanColumn && c.kind == booleanKind:
		return inferred
	}
	return connectapi.OptionalStringSchema
}

// declare makes a converter of texts prepare them for a kind of column. cells is nil for JSON.
func (c *converter) declare(kind ColumnKind, cells *columnProfile) {
	if c.kind != textKind || kind == "" || kind == copies.TextColumn {
		return
	}

	if c.declared = kind; !holdsJSON(kind) {
		c.kind = literalKind
	}
	if kind == copies.NumberColumn && cells != nil && (!cells.point.isRefuted || !cells.comma.isRefuted) {
		c.kind = numeralKind
	}
}

// isVerbatim reports whether white space is part of a cell's value.
func (c *converter) isVerbatim() bool {
	return c.kind == textKind || c.declared == copies.BytesColumn
}

// isNullInVerbatim reports whether a cell that is not empty stands for null in a verbatim column. Only texts have words such as NA.
func (c *converter) isNullInVerbatim(in *cell) bool {
	switch c.declared {
	case copies.BytesColumn:
		return !in.isQuoted && isNullWord(in.text)
	case copies.JSONColumn, copies.RequiredJSONColumn:
		return isNullWord(in.text) && string(in.text) != "null"
	}
	return false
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

	case c.declared == copies.BooleanColumn:
		switch strings.ToLower(string(text)) {
		case "t", "true", "y", "yes", "on":
			return []byte("1")
		case "f", "false", "n", "no", "off":
			return []byte("0")
		}
		if whole, fraction, _ := bytes.Cut(text, []byte(".")); isNumber(text) && len(bytes.Trim(fraction, "0")) == 0 && len(whole) == 1 {
			return whole // pandas writes 1.0 and 0.0 in a column with nulls
		}

	case c.declared == copies.BytesColumn && bytes.HasPrefix(text, []byte(`\x`)):
		if decoded, err := hex.AppendDecode(nil, bytes.ReplaceAll(text, []byte(`\x`), nil)); err == nil {
			return decoded
		}
	}
	return text
}
