package values

import (
	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// vectorDecoder appends a value of a result that is not null to a vector, and reports whether it is a usual one.
type vectorDecoder func(v *columns.Vector, raw []byte) bool

// SelectColumns is like [Table.Select], but only calls each for the rows that out does not take. Without out, those are all.
func (t *Table) SelectColumns(conn *client.Conn, query string, out *sourcedb.ColumnOutput, each func(*sourcedb.Row) error) error {
	statement, fields, err := startQuery(conn, query)
	if err == nil {
		r := t.newResultReader(fields)
		r.useVectors(fields, out)
		err = r.readRows(conn, each)
	}

	if statement != nil {
		_ = statement.Close() // if the connection has broken, its next use fails
	}
	return err
}

func (r *resultReader) useVectors(fields []*mysql.Field, out *sourcedb.ColumnOutput) {
	if r.out = out; out == nil {
		return
	}

	r.vectorDecoders = make([]vectorDecoder, len(r.table.columns))
	for i, c := range r.table.columns {
		if source := r.sources[i]; source >= 0 && out.Vectors[i] != nil {
			r.vectorDecoders[i] = c.vectorDecoder(fields[source], out.Vectors[i], r.decoders[i])
		}
	}
}

// readVectors appends the cells of a row to the vectors, and reports whether they have taken all.
func (r *resultReader) readVectors(packet []byte) (isComplete bool) {
	for i, v := range r.out.Vectors {
		switch source := r.sources[i]; {
		case v == nil:
		case source < 0:
			return false
		case r.cells[source].state == cellNull:
			if !r.table.columns[i].IsNullable || !v.AppendNull() {
				return false
			}
		case !r.vectorDecoders[i](v, packet[r.cells[source].start:r.cells[source].end]):
			return false
		}
	}
	return true
}

// vectorDecoder returns the decoder for a column of a result. The common types skip their encoded fields. A value for which ofField
// has an error is never usual.
func (c *column) vectorDecoder(field *mysql.Field, v *columns.Vector, ofField decoder) vectorDecoder {
	name := schema.TypeNames[field.Type]
	isOwnInteger := c.family == integerFamily && name == c.Type && (field.Flag&mysql.UNSIGNED_FLAG != 0) == c.IsUnsigned

	switch {
	case isOwnInteger && !c.isFlag && v.Form == columns.Integer && c.IsUnsigned:
		return decodeUnsignedToVector
	case isOwnInteger && !c.isFlag && v.Form == columns.Integer:
		return decodeSignedToVector
	case c.family == decimalFamily && v.Form == columns.Decimal:
		return (*columns.Vector).AppendDecimal
	case c.family == dateFamily && v.TakesTimes() && (name == "date" || name == "datetime" || name == "timestamp"):
		return decodeDateToVector
	case c.family == textFamily && v.Form == columns.Text && !c.isReadAsBytes(),
		c.family == jsonFamily && !c.options.HasEarlyJSON:
		return (*columns.Vector).AppendText
	}

	var prefix, encoded []byte
	if c.IsNullable {
		prefix = connectapi.AppendNotNull(nil)
	}
	return func(v *columns.Vector, raw []byte) bool {
		if len(raw) > columns.MaxValueBytes {
			return false
		}

		var err error
		encoded, err = ofField(append(encoded[:0], prefix...), raw)
		return err == nil && v.AppendField(encoded)
	}
}

func decodeSignedToVector(v *columns.Vector, raw []byte) bool {
	v.AppendNumber(signedLittleEndian(raw))
	return true
}

func decodeUnsignedToVector(v *columns.Vector, raw []byte) bool {
	n := int64(littleEndian(raw))
	v.AppendNumber(n)
	return n >= 0
}

// decodeDateToVector leaves out the years below 100, which a setting may change.
func decodeDateToVector(v *columns.Vector, raw []byte) bool {
	t, isWellFormed := readResultDate(raw)
	return isWellFormed && t.Year >= 100 && t.AppendTo(v)
}
