package searchtarget

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// nativeDecimal is no type of Elasticsearch. It stands for a double, with a keyword that finds the exact digits.
const nativeDecimal = "decimal"

// ColumnType returns the type of a column's field, which for an array is that of its elements.
func (*Target) ColumnType(c replica.Column) (string, table.Limits) {
	native, limits := defaultTypeOf(c)
	isHex := getsHex(c)
	if isHex && native == binaryType {
		native = "keyword"
	}
	native = cmp.Or(chosenTypeOf(c.Type), native)
	limits.OnlyPlainShapes = c.Type.Contains(func(t *table.Type) bool { return formOf(t) == placeForm })
	limits.OnlyWGS84 = limits.OnlyPlainShapes

	if isHex {
		native += hexSuffix
	}
	if formOf(c.Type) == vectorForm {
		native += fmt.Sprintf("(%d)", tablestream.DimensionsOf(c.Type.Schema))
	}
	if revision, isRevised := c.Type.Schema.Parameter(revisionParameter); isRevised {
		native += " (mapping " + revision + ")"
	}
	return native, limits
}

func defaultTypeOf(c replica.Column) (string, table.Limits) {
	t := c.Type
	if isEmbedded := embeddedIn(t) != nil; isEmbedded && t.Kind == table.Array {
		return "nested", table.Limits{}
	} else if isEmbedded {
		return "object", table.Limits{}
	}
	for t.Kind == table.Array {
		t = t.Elem
	}

	switch k := t.Kind; {
	case k == table.Decimal, t.IsUnsigned:
		return nativeDecimal, table.Limits{}
	case k.IsInteger():
		return "long", table.Limits{}
	case k.HasDate():
		return "date", table.Limits{}
	case k == table.Map, k == table.Struct:
		return "text", table.Limits{OnlyFiniteNumbers: true}
	case k == table.String && c.Role != "":
		return "keyword", table.Limits{}
	}
	return cmp.Or(nativeTypes[t.Kind], "keyword"), table.Limits{}
}

var nativeTypes = map[table.Kind]string{
	table.Bool:    "boolean",
	table.Float32: "float",
	table.Float64: "double",
	table.Bytes:   binaryType,
	table.String:  "text",
	table.JSON:    "text",
	table.XML:     "text",
}

// mappingOf returns the mapping of a new index. It overrides an index template that disables the _source (I3).
func mappingOf(columns []replica.Column) mapping.Mapping {
	return mapping.Mapping{
		"dynamic":    false,
		"_source":    object{"enabled": true},
		"_meta":      metaOf(columns),
		"properties": fieldsOf(columns),
	}
}

// fieldsOf returns the fields for columns. A value that its field can't index is only in the _source (I4).
func fieldsOf(columns []replica.Column) object {
	const maxKeyword = 8191 // characters of four bytes within Lucene's limit

	properties := map[string]any{}
	for _, c := range columns {
		name := fieldTypeOf(c.Native)
		field := mapping.OfType(name)
		switch name {
		case nativeDecimal:
			field = mapping.OfType("text") // for its keyword
			field["type"], field["ignore_malformed"] = "double", true
		case "float", "double", "date", "integer", "short", "byte", "half_float", "scaled_float", "ip", document.GeoPointType, document.GeoShapeType:
			field["ignore_malformed"] = true
		case "keyword":
			field["ignore_above"] = maxKeyword
		}
		if formOf(c.Type) == vectorForm {
			field["dims"] = tablestream.DimensionsOf(c.Type.Schema)
		}
		if embeddedIn(c.Type) != nil && mapping.HasFields(name) {
			field["properties"] = fieldsOf(columnsIn(c))
		}
		addUserMapping(field, c.Type)
		properties[c.Name] = field
	}
	return properties
}

// columnsIn returns the fields of the rows that a column embeds, as columns.
func columnsIn(outer replica.Column) (columns []replica.Column) {
	row := embeddedIn(outer.Type)
	if row == nil {
		return nil
	}

	for _, f := range row.Fields {
		c := replica.Column{Name: f.Name, Type: f.Type}
		if !hasHex(outer) {
			c.Former = &replica.Column{Type: f.Type} // it stays in base64
		}
		c.Native, _ = new(Target).ColumnType(c)
		columns = append(columns, c)
	}
	return columns
}

// writerOf returns how the values of a type are written, or nil for the usual way. In a partial update the server would round a
// number with a fraction to a double, and merge objects. So decimals are strings, and so are JSON and maps in the usual form (I3).
func writerOf(_ string, t *table.Type) table.AppendFunc {
	switch formOf(t) {
	case placeForm:
		return placeWriter(t)
	case setForm:
		return appendSet
	case objectForm:
		return objectWriter(t)
	}

	switch t.Kind {
	case table.Float32, table.Float64:
		return floatWriter(t)
	case table.Bits, table.Geometry:
		return stringWriter(t.AppendText)
	case table.Map, table.Struct:
		if embeddedIn(t) != nil { // documents get no partial updates of their fields
			return nil
		}
		return stringWriter(table.NewJSONEncoder(t, table.JSONOptions{EmbedsJSON: true}).Append)
	}
	return nil
}

// stringWriter returns what writes a text as a string.
func stringWriter(appendText table.AppendFunc) table.AppendFunc {
	var text []byte
	return func(dst []byte, v connectapi.Value) (_ []byte, err error) {
		text, err = appendText(text[:0], v)
		return jsonvalue.AppendString(dst, text), err
	}
}

// floatWriter returns what writes floats as numbers, but NaN and the infinities as strings.
func floatWriter(t *table.Type) table.AppendFunc {
	usual := table.NewJSONEncoder(t, table.JSONOptions{})
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		switch f, err := v.Float64(); {
		case err != nil || table.IsFinite(f):
			return usual.Append(dst, v)
		case f > 0:
			return append(dst, `"Infinity"`...), nil
		case f < 0:
			return append(dst, `"-Infinity"`...), nil
		}
		return append(dst, `"NaN"`...), nil
	}
}

// encoder makes the ids and documents of a batch.
type encoder struct {
	columns []replica.Column
	key     []int // indexes of columns
	names   [][]byte
	json    []*table.JSONEncoder

	dimensions []int // of each column; 0 unless it has a vector field

	values           []connectapi.Value
	text, id, source []byte
}

func newEncoder(t *replica.Table, columns []replica.Column) *encoder {
	e := &encoder{columns: columns, values: make([]connectapi.Value, len(columns))}
	for _, i := range t.Key {
		e.key = append(e.key, slices.IndexFunc(columns, func(c replica.Column) bool { return c.ID == t.Columns[i].ID }))
	}
	for _, c := range columns {
		e.names = append(e.names, append(jsonvalue.AppendString(nil, c.Name), ':'))
		e.json = append(e.json, table.NewJSONEncoder(c.Type, table.JSONOptions{DecimalsAsText: true, Override: hexTypesOf(c).writerOf}))
	}

	e.dimensions = make([]int, len(columns))
	for i, c := range columns {
		if formOf(c.Type) == vectorForm {
			e.dimensions[i] = tablestream.DimensionsOf(c.Type.Schema)
		}
	}
	return e
}

// appendMember appends the member for the value of a column, and a comma. It appends nothing for a null vector, since
// Elasticsearch before 8.7 refuses null in a vector field.
func (e *encoder) appendMember(dst []byte, column int) (_ []byte, err error) {
	c, v := &e.columns[column], e.values[column]
	switch dimensions := e.dimensions[column]; {
	case dimensions > 0 && v.IsNull():
		return dst, nil
	case dimensions > 0 && !isIndexable(c.Type, dimensions, v):
		dst = append(jsonvalue.AppendString(dst, c.Name+unindexedSuffix), ':')
	default:
		dst = append(dst, e.names[column]...)
	}

	dst, err = e.json[column].Append(dst, v)
	return append(dst, ','), err
}

// encode sets the id of a row, and its source unless it is deleted.
func (e *encoder) encode(op cluster.Op, row []byte) error {
	in := connectapi.NewReader(row)
	for i := range e.columns {
		e.values[i] = in.Value(e.columns[i].Type.Schema)
	}
	if err := in.Err(); err != nil {
		return err
	}
	if err := e.setID(); err != nil || op == cluster.OpDelete {
		return err
	}

	e.source = append(e.source[:0], '{')
	for i := range e.values {
		var err error
		if e.source, err = e.appendMember(e.source, i); err != nil {
			return fmt.Errorf("column %s: %w", e.columns[i].Name, err)
		}
	}
	e.source = append(bytes.TrimSuffix(e.source, []byte(",")), '}')
	return nil
}

// setID joins the texts of the key's columns with |. If there are several, a backslash goes before each | or backslash within
// them. What the server would refuse as an id is hashed, and so is what looks like a hash.
func (e *encoder) setID() (err error) {
	const maxIDBytes, hashPrefix = 512, "sha256:"

	e.id = e.id[:0]
	for n, i := range e.key {
		if e.text, err = e.columns[i].Type.AppendText(e.text[:0], e.values[i]); err != nil {
			return fmt.Errorf("column %s: %w", e.columns[i].Name, err)
		}
		if n > 0 {
			e.id = append(e.id, '|')
		}
		for _, c := range e.text {
			if len(e.key) > 1 && (c == '|' || c == '\\') {
				e.id = append(e.id, '\\')
			}
			e.id = append(e.id, c)
		}
	}

	if len(e.id) == 0 || len(e.id) > maxIDBytes || !utf8.Valid(e.id) || bytes.HasPrefix(e.id, []byte(hashPrefix)) {
		sum := sha256.Sum256(e.id)
		e.id = hex.AppendEncode(append(e.id[:0], hashPrefix...), sum[:])
	}
	return nil
}

var bulkOps = map[replica.Op]cluster.Op{
	replica.Append: cluster.OpIndex,
	replica.Upsert: cluster.OpIndex,
	replica.Patch:  cluster.OpUpdate,
	replica.Delete: cluster.OpDelete,
}

func addBatch(b *bulk, t *replica.Table, batch *replica.Batch) error {
	if needsWholeDocuments(batch) {
		return addPatchedDocuments(b, t, batch)
	}

	e, op := newEncoder(t, batch.Columns), bulkOps[batch.Op]
	for _, row := range batch.Rows {
		if err := e.encode(op, row); err != nil {
			return table.Reject(err)
		}
		if err := b.add(op, e.id, e.source); err != nil {
			return err
		}
	}
	return nil
}
