package cells

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Files have no types for shapes, vectors and hstore, and CSV has none for arrays. An export writes such values in forms that no
// database reads. A column with raw cells takes those forms beside the database's own, so that an export can be added to a table.

var errNoShape = errors.New("it is no shape in well-known binary, or is another kind of shape than the column holds")

// TakesRaw reports whether a column with raw cells may hold values of a type, beyond those that [Fits] allows. Each value is
// checked when it is written.
func TakesRaw(d sqldb.Dialect, t *table.Type, c *Column) bool {
	switch k := t.Kind; {
	case k == table.String:
		return true
	case k == table.Array && c.Kind == table.Array && t.Elem.Kind == table.Array: // it has several dimensions
		return TakesRaw(d, t.Elem, c)
	case k == table.Array && c.Kind == table.Array:
		element := c.element(d)
		return t.Elem.Kind == element.Kind || t.Elem.Kind.IsNumber() && element.Kind.IsNumber() || TakesRaw(d, t.Elem, element)
	case k == table.JSON:
		return c.Kind == table.Array || c.Kind == table.Geometry || c.isHstore() || c.isVector()
	case k == table.Array:
		return c.isVector() && t.Elem.Kind.IsNumber()
	case k == table.Struct:
		return c.Kind == table.Geometry && t.Schema.FieldIndex("wkb") >= 0
	case k.IsInteger():
		return c.Type == "oid" || c.Type == "xid" || c.Type == "cid"
	case k == table.Bits:
		return c.Kind == table.Bits
	case k == table.Map:
		return c.isHstore()
	}
	return t.Kind.HasDate() && c.Kind.HasDate()
}

func (c *Column) isVector() bool {
	name := c.Type[strings.LastIndexByte(c.Type, '.')+1:]
	return name == "vector" || name == "halfvec"
}

// appendExported appends the cell for a value that has the form of an export, and reports false for any other value.
func (e *Encoder) appendExported(dst []byte, v connectapi.Value) (_ []byte, isExported bool, err error) {
	c, k, text := e.column, e.field.Kind, v.Encoded()
	isJSON := func(first byte) bool {
		return (k == table.String || k == table.JSON) && len(text) > 0 && text[0] == first && json.Valid(text)
	}

	switch {
	case c.Kind == table.Array && isJSON('['):
		dst, err = e.appendExportedArray(dst, text)
	case c.isHstore() && isJSON('{'):
		dst, err = appendHstoreOfJSON(dst, text)
	case c.isVector() && e.dialect.IsMySQL() && isJSON('['):
		dst, err = appendVectorOfJSON(dst, text)
	case c.Kind == table.Geometry && k != table.Geometry:
		wkb, srid, isShape := exportedShape(e.field.Type, v)
		if !isShape {
			return dst, e.dialect.IsMySQL() && k != table.Bytes, errNoShape // PostgreSQL has texts of its own
		}
		dst, err = e.appendShape(dst, wkb, srid)
	case c.Kind == table.JSON && e.dialect == sqldb.SQLite && k == table.JSON && isJSON('"'):
		var content string // the JSON of SQLite is a text, and is exported as a string
		if json.Unmarshal(text, &content) != nil || !json.Valid([]byte(content)) {
			return dst, false, nil
		}
		dst = append(dst, content...)
	default:
		return dst, false, nil
	}
	return dst, true, err
}

// appendExportedArray is like appendJSONArray, but each element of an array of JSON stays as it is.
func (e *Encoder) appendExportedArray(dst, text []byte) ([]byte, error) {
	if e.element.column.Kind != table.JSON {
		return e.appendJSONArray(dst, text, 1)
	}

	var elements []json.RawMessage
	err := json.Unmarshal(text, &elements)
	dst = append(dst, '{')
	for _, element := range elements {
		if string(element) == "null" {
			dst = append(dst, "NULL,"...)
		} else {
			dst = append(appendQuoted(dst, element), ',')
		}
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), '}'), err
}

// exportedElement returns the value for an element of an array in JSON, which is given as its text and as its usual value.
func exportedElement(c *Column, text []byte, usual connectapi.Value) connectapi.Value {
	switch isNumber := text[0] == '-' || text[0]-'0' <= 9; {
	case c.Kind == table.Bytes && text[0] == '"':
		return connectapi.NewValue(connectapi.BytesSchema, unescapeBytes(usual.Encoded()))
	case c.Kind.IsNumber() && isNumber: // it keeps its spelling, as in 1.10 and -0
		return connectapi.NewValue(connectapi.StringSchema, text)
	}
	return usual
}

// unescapeBytes decodes a text such as \x00\xff or \x00ff. It returns any other text as it is.
func unescapeBytes(text []byte) []byte {
	decoded, err := hex.AppendDecode([]byte{}, bytes.ReplaceAll(text, []byte(`\x`), nil))
	if err != nil || !bytes.HasPrefix(text, []byte(`\x`)) {
		return text
	}
	return decoded
}

// exportedShape reads a struct or an object with the fields wkb and srid, or the text of a [table.Geometry].
func exportedShape(t *table.Type, v connectapi.Value) (wkb []byte, srid int64, isShape bool) {
	var err error
	switch text := v.Encoded(); {
	case t.Kind == table.Struct && t.Schema.FieldIndex("wkb") >= 0:
		wkb, srid, err = t.Geometry(v)
	case !t.IsText():
		return nil, 0, false
	case bytes.HasPrefix(text, []byte("{")):
		var object struct {
			WKB  string
			SRID int64
		}
		err = json.Unmarshal(text, &object)
		wkb, srid = unescapeBytes([]byte(object.WKB)), object.SRID
	default:
		if reference, rest, hasReference := bytes.Cut(text, []byte(";")); hasReference {
			srid, err = strconv.ParseInt(strings.TrimPrefix(string(reference), "SRID="), 10, 32)
			text = rest
		}
		if err == nil {
			wkb, err = hex.AppendDecode(nil, text)
		}
	}

	const minBytes = 9 // the order of the bytes, the type and a count
	return wkb, srid, err == nil && len(wkb) >= minBytes && wkb[0] <= 1
}

// pointOf returns the coordinates of a point in well-known binary whose lowest bytes are first.
func pointOf(wkb []byte) (x, y float64, _ error) {
	coordinates, isPoint := bytes.CutPrefix(wkb, []byte{1, 1, 0, 0, 0})
	if !isPoint || len(coordinates) != 16 {
		return 0, 0, errNoShape
	}
	at := func(offset int) float64 {
		return math.Float64frombits(binary.LittleEndian.Uint64(coordinates[offset:]))
	}
	return at(0), at(8), nil
}

// appendVectorOfJSON is like appendVector for an array of JSON.
func appendVectorOfJSON(dst, text []byte) ([]byte, error) {
	var elements []float32
	err := json.Unmarshal(text, &elements)
	for _, f := range elements {
		dst = binary.LittleEndian.AppendUint32(dst, math.Float32bits(f))
	}
	return dst, err
}
