package values

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/replication"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// A key text is the form in which a value of a key or a foreign key is compared and kept. It is the same in a row image and in a
// result, for a parent and for its child, and in all modes:
//
//	text, bytes           the stored bytes
//	ENUM, SET, BIT, YEAR  the number
//	all others            as the server prints them in UTC, without zeros at the end of a fraction

// KeyTypeOf returns a name that changes if the key texts of a column may, and the character set of a text. The name is empty if
// the column has no key texts, as a float has none that the server prints exactly.
func KeyTypeOf(definition *schema.Column) (name, charset string) {
	c := column{Column: *definition}
	if c.resolveType() != nil {
		return "", ""
	}

	switch c.family {
	case floatFamily, jsonFamily, geometryFamily, vectorFamily:
		return "", ""
	case integerFamily:
		return "integer", ""
	case textFamily:
		return c.Type, c.Charset
	case enumFamily, setFamily:
		return fmt.Sprintf("%s%q", c.Type, c.Labels), ""
	case binaryFamily:
		return fmt.Sprintf("%s(%d)", c.Type, c.fixedSize()), ""
	}
	return fmt.Sprintf("%s(%d)", c.Type, c.digits), ""
}

// fixedSize returns the size to which the server pads the bytes of a column, or 0.
func (c *column) fixedSize() int {
	if c.Type == "binary" || c.Type == "char" {
		return c.Length
	}
	return 0
}

// KeyColumns reads some columns of a table as key texts.
type KeyColumns struct {
	table   *Table    // has the columns in the order of the definition
	columns []*column // in the caller's order
	result  []*column // for the expressions of SelectList
}

// NewKeyColumns returns the columns with some names, which must be different ones.
func NewKeyColumns(t *schema.Table, names []string, isMariaDB bool) (*KeyColumns, error) {
	var indexes []int
	for _, name := range names {
		if indexes = append(indexes, t.Column(name)); slices.Contains(indexes, -1) {
			return nil, fmt.Errorf("table %s has no column %s", t.ID, name)
		}
	}
	table, err := NewTable(t, slices.Sorted(slices.Values(indexes)), &Options{IsMariaDB: isMariaDB})
	if err != nil {
		return nil, err
	}

	k := &KeyColumns{table: table}
	for i, index := range indexes {
		k.columns = append(k.columns, table.columns[slices.IndexFunc(table.columns, func(c *column) bool { return c.index == index })])

		asBytes := schema.Column{Name: fmt.Sprint("penstock_key_", i), Type: "varbinary", IsNullable: true}
		one, err := NewTable(&schema.Table{ID: t.ID, Columns: []schema.Column{asBytes}}, []int{0}, &Options{})
		if err != nil {
			return nil, err
		}
		k.result = append(k.result, one.columns[0])
	}
	return k, nil
}

// HasType reports whether one of the columns has one of some types.
func (k *KeyColumns) HasType(types ...string) bool {
	return slices.ContainsFunc(k.columns, func(c *column) bool { return slices.Contains(types, c.Type) })
}

// KeyReader reads the key texts in the rows events of one table map. It is not safe for concurrent use.
type KeyReader struct {
	columns       []*column
	images        *ImageReader
	data          []byte
	before, after [][]byte
}

// NewReader returns a reader for the rows events of a table map.
func (k *KeyColumns) NewReader(m *replication.TableMapEvent) (*KeyReader, error) {
	images, err := k.table.NewImageReader(m)
	return &KeyReader{columns: k.columns, images: images, data: []byte{}}, err
}

// Read is like [ImageReader.Read], but leaves out the updates that change none of the columns.
func (r *KeyReader) Read(rows Rows, each func(before, after [][]byte) error) error {
	images, in := r.images, cursor{rest: rows.Data}
	if err := images.readHeader(&in, rows.Kind); err != nil {
		return err
	}

	for len(in.rest) > 0 {
		err := images.splitChange(&in, rows)
		if err != nil {
			return err
		}

		hasBefore, hasAfter := rows.Kind != Insert && r.isCurrent(&images.before, rows), rows.Kind != Delete && r.isCurrent(&images.after, rows)
		if !hasBefore && !hasAfter || hasBefore && hasAfter && r.isUnchanged(rows.Data) {
			continue
		}

		r.data, r.before, r.after = r.data[:0], r.before[:0], r.after[:0]
		var before, after [][]byte
		if hasBefore {
			r.before, err = r.appendTexts(r.before, &images.before, rows.Data)
			before = r.before
		}
		if hasAfter && err == nil {
			r.after, err = r.appendTexts(r.after, &images.after, rows.Data)
			after = r.after
		}
		if err == nil {
			err = each(before, after)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *KeyReader) isCurrent(img *image, rows Rows) bool {
	return r.images.rowEnd < 0 || !r.images.isHistory(img.cells[r.images.rowEnd], rows.Data)
}

func (r *KeyReader) isUnchanged(data []byte) bool {
	for _, c := range r.columns {
		a, b := r.images.before.cells[c.index], r.images.after.cells[c.index]
		if a.state != b.state || a.state == cellMissing || !bytes.Equal(data[a.start:a.end], data[b.start:b.end]) {
			return false
		}
	}
	return true
}

func (r *KeyReader) appendTexts(texts [][]byte, img *image, data []byte) (_ [][]byte, err error) {
	for _, c := range r.columns {
		switch cell, start := img.cells[c.index], len(r.data); cell.state {
		case cellNull:
			texts = append(texts, nil)
		case cellValue:
			if r.data, err = c.appendKeyText(r.data, r.images.formats[c.index], data[cell.start:cell.end]); err != nil {
				return nil, err
			}
			texts = append(texts, r.data[start:])
		default:
			return nil, fmt.Errorf("%w: it lacks column %s", ErrIncompleteImage, c.fullName)
		}
	}
	return texts, nil
}

// appendKeyText appends the key text of a value in a row image.
func (c *column) appendKeyText(dst []byte, f format, raw []byte) (_ []byte, err error) {
	start := len(dst)
	switch c.family {
	case integerFamily:
		if c.IsUnsigned {
			return strconv.AppendUint(dst, littleEndian(raw), 10), nil
		}
		return strconv.AppendInt(dst, signedLittleEndian(raw), 10), nil
	case enumFamily, setFamily:
		return strconv.AppendUint(dst, littleEndian(raw), 10), nil
	case bitFamily:
		return strconv.AppendUint(dst, bigEndian(raw), 10), nil
	case yearFamily:
		return strconv.AppendInt(dst, int64(storedYear(raw)), 10), nil
	case textFamily:
		return append(dst, raw...), nil
	case binaryFamily: // the binlog leaves out the zeros at the end
		return append(append(dst, raw...), make([]byte, max(c.fixedSize()-len(raw), 0))...), nil
	case identifierFamily:
		encoded, err := c.decodeIdentifier(nil, raw)
		text := connectapi.NewReader(encoded)
		return append(dst, text.Bytes()...), err
	case decimalFamily:
		dst, err = appendDecimalText(dst, raw, f.precision, f.digits)
	case dateFamily:
		dst = appendDateText(dst, f.logType, dateReaders[f.logType](raw, f.digits))
	case timeFamily:
		dst = appendTimeText(dst, timeReaders[f.logType](raw, f.digits))
	default:
		err = fmt.Errorf("column %s of the key has the type %s", c.Name, c.Type)
	}
	if err != nil {
		return nil, err
	}
	return dst[:start+len(c.withoutTrailingZeros(dst[start:]))], nil
}

func (c *column) withoutTrailingZeros(text []byte) []byte {
	hasFraction := c.family == decimalFamily || c.family == dateFamily || c.family == timeFamily
	if !hasFraction || !bytes.Contains(text, []byte(".")) {
		return text
	}
	return bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte("."))
}

// literalOfKeyText returns a key text as an SQL literal.
func (c *column) literalOfKeyText(text []byte) string {
	switch c.family {
	case textFamily:
		return fmt.Sprintf("_%s x'%x'", c.Charset, text)
	case binaryFamily:
		return fmt.Sprintf("x'%x'", text)
	case dateFamily, timeFamily, identifierFamily:
		return fmt.Sprintf("'%s'", text)
	}
	return string(text)
}

// Condition returns the condition for the rows in which the columns have some key texts.
func (k *KeyColumns) Condition(texts [][]byte) string {
	terms := make([]string, len(k.columns))
	for i, c := range k.columns {
		terms[i] = c.quotedName() + " = " + c.literalOfKeyText(texts[i])
	}
	return strings.Join(terms, " AND ")
}

// SelectList returns what a query selects to get the key texts.
func (k *KeyColumns) SelectList() string {
	list := make([]string, len(k.columns))
	for i, c := range k.columns {
		expression := c.quotedName()
		switch c.family {
		case integerFamily, decimalFamily: // without the zeros of ZEROFILL
			expression += " + 0"
		case enumFamily, setFamily, bitFamily, yearFamily:
			expression = "CAST(" + expression + " AS UNSIGNED)"
		case dateFamily, timeFamily, identifierFamily:
			expression = "CONCAT(" + expression + ")"
		}
		list[i] = "CAST(" + expression + " AS BINARY) AS " + k.result[i].quotedName()
	}
	return strings.Join(list, ", ")
}

// Select runs a query for the SelectList, and for the columns of another Table of the same definition unless that is nil. It is
// like [Table.Select], and calls each with the key texts of each row too.
func (k *KeyColumns) Select(conn *client.Conn, query string, with *Table, each func(texts [][]byte, row *sourcedb.Row) error) error {
	both := &Table{definition: k.table.definition, columns: k.result}
	if with != nil {
		both.columns = slices.Concat(with.columns, k.result)
	}

	first, texts := len(both.columns)-len(k.columns), make([][]byte, len(k.columns))
	var row sourcedb.Row
	return both.Select(conn, query, func(whole *sourcedb.Row) error {
		for i, c := range k.columns {
			texts[i] = nil
			if in := connectapi.NewReader(whole.Value(first + i)); in.Union() {
				texts[i] = c.withoutTrailingZeros(in.Bytes())
			}
		}
		if first > 0 {
			row = sourcedb.Row{Data: whole.Data[:whole.Ends[first-1]], Ends: whole.Ends[:first], Originals: whole.Originals}
		}
		return each(texts, &row)
	})
}

// RowOfKeyTexts returns a row in which the columns with some names have some key texts. The other columns are unavailable.
func (t *Table) RowOfKeyTexts(names []string, texts [][]byte) (*sourcedb.Row, error) {
	row := &sourcedb.Row{}
	for i, c := range t.columns {
		var err error
		switch at := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, c.Name) }); {
		case at < 0:
			row.Data, row.Unavailable = append(row.Data, c.fallback...), append(row.Unavailable, i)
		case texts[at] == nil:
			row.Data, err = c.appendNull(row.Data)
		default:
			row.Data, err = c.appendField(row.Data, c.decodeKeyText, texts[at])
		}

		if err != nil {
			if err := addOriginal(row, i, err); err != nil {
				return nil, err
			}
		}
		row.Ends = append(row.Ends, len(row.Data))
	}
	return row, nil
}

func (c *column) decodeKeyText(dst, text []byte) ([]byte, error) {
	switch c.family {
	case integerFamily, yearFamily, bitFamily, enumFamily, setFamily:
		return c.appendIntegerLiteral(dst, string(text))
	case textFamily:
		return c.decodeText(dst, text)
	}
	return c.appendStringLiteral(dst, string(text))
}
