package cells

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

var (
	charsetName  = regexp.MustCompile(`^[a-z0-9]*$`)
	errNoCharset = errors.New("its character set has an invalid name")
)

// ForOriginal returns an encoder for the same column whose values are the data of originals like o. The server reads
// those itself.
func (e *Encoder) ForOriginal(o tablestream.Original) *Encoder {
	verbatim := &Encoder{field: e.field, column: e.column, dialect: e.dialect, isForOriginals: true}
	if !e.dialect.IsMySQL() {
		return verbatim
	}

	c := *e.column
	if charset, isText := strings.CutPrefix(o.Form, tablestream.MySQLText); isText {
		c.CellCharset, c.IsLenient = charset, o.Loss == tablestream.LossOfText
	} else {
		c.IsLenient = c.Type == "enum"
	}
	verbatim.column = &c
	return verbatim
}

// RefusingNull returns an encoder for a row that is written without a strict sql_mode. MySQL would then store a zero in the place
// of a null that the column does not allow.
func (e *Encoder) RefusingNull() *Encoder {
	guarded, c := *e, *e.column
	guarded.column, c.ReplacesNull = &c, !c.IsNullable
	return &guarded
}

func (e *Encoder) appendOriginal(dst, data []byte) ([]byte, error) {
	switch charset := e.column.CellCharset; {
	case !charsetName.MatchString(charset):
		return nil, errNoCharset
	case charset != "":
		return hex.AppendEncode(dst, data), nil
	case e.dialect == sqldb.SQLite && (e.field.Kind == table.Float32 || e.field.Kind == table.Float64):
		// SQLite has infinite floats, but only reads them as numbers that are too large.
		return append(dst, bytes.Replace(data, []byte("Infinity"), []byte("9e999"), 1)...), nil
	}
	return append(dst, data...), nil
}

// Charset returns the character set of a column in MySQL, or "" if its collation is not known. The two sets for UTF-8
// have the same bytes, and count as one.
func (c *Column) Charset() string {
	charset, _, _ := strings.Cut(c.Collation, "_")
	if strings.HasPrefix(charset, "utf8") {
		return "utf8mb4"
	}
	return charset
}

// TextOfBytes returns the SQL expression that converts a hexadecimal cell to text, for a column with a CellCharset.
// isCompared is set if the text is compared with the column instead of stored.
func (c *Column) TextOfBytes(parameter string, isCompared bool) string {
	bytes := "UNHEX(" + parameter + ")"
	text := "CONVERT(" + bytes + " USING " + c.CellCharset + ")"

	switch own, _, _ := strings.Cut(c.Collation, "_"); {
	case isCompared && own != "":
		return fmt.Sprintf("CONVERT(%s USING %s) COLLATE %s", text, own, c.Collation)
	case c.Charset() == c.CellCharset: // a conversion may refuse bytes that the column holds
		return bytes
	}
	return text
}

// ExactReading returns the expression and the decoder for the exact texts of a column with forms, see package
// tablescan. The decoder is nil if they are its canonical texts.
func ExactReading(d sqldb.Dialect, t *table.Type, c *Column) (selection string, _ Decoder) {
	name, asStored := d.Quote(c.Name), func(dst, stored []byte) []byte { return append(dst, stored...) }
	switch {
	case d == sqldb.PostgreSQL, t.Kind == table.JSON:
		return name, asStored
	case t.Kind == table.Geometry:
		return name, hex.AppendEncode
	case t.Kind == table.String && c.Charset() != "utf8mb4":
		return "CAST(" + name + " AS BINARY)", asStored
	case t.Kind == table.Float32, t.Kind == table.Float64: // a product has all digits, and keeps the sign of a zero
		return name + " * 1e0", func(dst, stored []byte) []byte {
			f, _ := strconv.ParseFloat(string(stored), 64)
			return tablescan.AppendExactFloat(dst, f)
		}
	}
	return "", nil
}
