package schema

import (
	"cmp"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// TypeNames contains the types of the protocol and the log that belong to exactly one column type.
var TypeNames = map[byte]string{
	mysql.MYSQL_TYPE_TINY:       "tinyint",
	mysql.MYSQL_TYPE_SHORT:      "smallint",
	mysql.MYSQL_TYPE_INT24:      "mediumint",
	mysql.MYSQL_TYPE_LONG:       "int",
	mysql.MYSQL_TYPE_LONGLONG:   "bigint",
	mysql.MYSQL_TYPE_FLOAT:      "float",
	mysql.MYSQL_TYPE_DOUBLE:     "double",
	mysql.MYSQL_TYPE_NEWDECIMAL: "decimal",
	mysql.MYSQL_TYPE_BIT:        "bit",
	mysql.MYSQL_TYPE_YEAR:       "year",
	mysql.MYSQL_TYPE_DATE:       "date",
	mysql.MYSQL_TYPE_NEWDATE:    "date",
	mysql.MYSQL_TYPE_TIME:       "time",
	mysql.MYSQL_TYPE_TIME2:      "time",
	mysql.MYSQL_TYPE_DATETIME:   "datetime",
	mysql.MYSQL_TYPE_DATETIME2:  "datetime",
	mysql.MYSQL_TYPE_TIMESTAMP:  "timestamp",
	mysql.MYSQL_TYPE_TIMESTAMP2: "timestamp",
	mysql.MYSQL_TYPE_ENUM:       "enum",
	mysql.MYSQL_TYPE_SET:        "set",
	mysql.MYSQL_TYPE_JSON:       "json",
	mysql.MYSQL_TYPE_VECTOR:     "vector",
}

// sharedTypeNames has the other types of the log. A string counts as text until its character set is known.
var sharedTypeNames = map[byte]string{
	mysql.MYSQL_TYPE_STRING:     "char",
	mysql.MYSQL_TYPE_VARCHAR:    "varchar",
	mysql.MYSQL_TYPE_VAR_STRING: "varchar",
	mysql.MYSQL_TYPE_BLOB:       "text",
	mysql.MYSQL_TYPE_GEOMETRY:   "geometry",
	compressedBlobCode:          "text",
	compressedVarcharCode:       "varchar",
}

func loggedType(code byte) string { return cmp.Or(TypeNames[code], sharedTypeNames[code]) }

// These are the type codes of MariaDB's compressed columns.
const (
	compressedBlobCode    = 140
	compressedVarcharCode = 141
)

// geometryTypes are in the order of their numbers in table maps.
var geometryTypes = []string{
	"geometry", "point", "linestring", "polygon",
	"multipoint", "multilinestring", "multipolygon", "geometrycollection",
}

// loggedColumn is what a table map says about a column. Whatever it does not say is empty or NoLength.
//
// The Length of a short string counts bytes. That of a long string is the number of bytes that store its length.
type loggedColumn struct {
	Column
	hasSign bool
}

// readTableMap returns the columns of a table map.
func readTableMap(m *replication.TableMapEvent, charsetOf func(uint64) string) []loggedColumn {
	columns := make([]loggedColumn, len(m.ColumnType))
	for i, code := range m.ColumnType {
		c := &columns[i]
		c.Type, c.Length, c.Scale = loggedType(code), NoLength, NoLength
		c.readLength(code, int(m.ColumnMeta[i]))
		_, c.IsNullable = m.Nullable(i)
	}

	for i, name := range m.ColumnName {
		columns[i].Name = string(name)
	}
	for i, isUnsigned := range m.UnsignedMap() {
		if columns[i].isNumber() {
			columns[i].hasSign, columns[i].IsUnsigned = true, isUnsigned
		}
	}
	for i, number := range m.GeometryTypeMap() {
		if number < uint64(len(geometryTypes)) {
			columns[i].Type = geometryTypes[number]
		}
	}

	for _, collations := range []map[int]uint64{stringCollations(m), m.EnumSetCollationMap()} {
		for i, collation := range collations {
			if columns[i].hasCharset() {
				columns[i].Charset = normalizeCharset(charsetOf(collation))
			}
		}
	}

	for i, labels := range m.EnumStrValueMap() {
		columns[i].readLabels(labels)
	}
	for i, labels := range m.SetStrValueMap() {
		columns[i].readLabels(labels)
	}

	return columns
}

// stringCollations returns the collations of strings, by column. The server also logs one for each vector and
// compressed column. go-mysql does not expect that, so it is told that these are blobs.
func stringCollations(m *replication.TableMapEvent) map[int]uint64 {
	plain := *m
	plain.ColumnType = slices.Clone(m.ColumnType)
	for i, code := range m.ColumnType {
		if code == mysql.MYSQL_TYPE_VECTOR || code == compressedBlobCode || code == compressedVarcharCode {
			plain.ColumnType[i] = mysql.MYSQL_TYPE_BLOB
		}
	}

	// A list that is too short must not cause a panic. No collation has the number 0.
	if len(m.ColumnCharset) > 0 {
		plain.ColumnCharset = slices.Concat(m.ColumnCharset, make([]uint64, len(m.ColumnType)))
	}

	return plain.CollationMap()
}

func (c *loggedColumn) readLength(code byte, meta int) {
	high, low := meta>>8, meta&0xff

	switch code {
	case mysql.MYSQL_TYPE_NEWDECIMAL:
		c.Length, c.Scale = high, low
	case mysql.MYSQL_TYPE_BIT:
		c.Length = high*8 + low
	case mysql.MYSQL_TYPE_TIME2, mysql.MYSQL_TYPE_DATETIME2, mysql.MYSQL_TYPE_TIMESTAMP2:
		c.Scale = meta
	case mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_BLOB, compressedBlobCode:
		c.Length = meta
	case compressedVarcharCode:
		c.Length = meta - 1 // without the header of a compressed value

	case mysql.MYSQL_TYPE_STRING:
		// The high byte is the real type. Two of its bits are inverted to store lengths above 255.
		const lengthBits = 0x30
		if c.Type = loggedType(byte(high | lengthBits)); c.Type == "char" {
			c.Length = (^high&lengthBits)<<4 | low
		}
	}
}

// readLabels converts the labels to UTF-8. If that is not possible, they stay unknown.
func (c *loggedColumn) readLabels(labels []string) {
	var converted []string
	for _, label := range labels {
		text, ok := decodeText([]byte(label), c.Charset)
		if !ok || c.Charset == "" {
			return
		}
		converted = append(converted, text)
	}

	c.Labels = converted
}

// hasInternalName reports whether the column is named like a hash or the value of a functional index.
func (c *loggedColumn) hasInternalName() bool {
	return strings.HasPrefix(c.Name, "DB_ROW_HASH_") || strings.HasPrefix(c.Name, "!hidden!")
}

// FromTableMap makes a definition from a table map that was logged with binlog_row_metadata=FULL. It reports false if
// the map does not say enough.
//
// A table map has neither defaults nor comments, and it cannot tell UUID from BINARY(16). So the columns of known,
// which may be nil, are kept where they fit.
func FromTableMap(m *replication.TableMapEvent, charsetOf func(collation uint64) string, known *Table) (*Table, bool) {
	if len(m.ColumnName) == 0 {
		return nil, false
	}

	if known == nil {
		known = &Table{}
	}
	t := &Table{
		ID:            TableID{string(m.Schema), string(m.Table)},
		Charset:       known.Charset,
		Comment:       known.Comment,
		Engine:        known.Engine,
		IsSequence:    known.IsSequence,
		IsApproximate: true,
	}

	columns := readTableMap(m, charsetOf)
	for n := len(columns) - 1; n > 0 && columns[n].hasInternalName() && known.Column(columns[n].Name) < 0; n-- {
		columns = columns[:n]
	}

	for _, logged := range columns {
		c, ok := logged.definition(known)
		if !ok {
			return nil, false
		}
		t.Columns = append(t.Columns, c)
	}

	var key []string
	for _, i := range m.PrimaryKey {
		if i < uint64(len(columns)) {
			key = append(key, columns[i].Name)
		}
	}

	// Versioning is not logged. It shows in the names of its columns, and in row_end being part of the key.
	hasVersionedKey := len(key) == 0 || slices.Contains(key, "row_end")
	if endsWithVersionColumns(columns) && hasVersionedKey && known.Column("row_end") < 0 {
		copy(t.Columns[len(columns)-2:], implicitVersionColumns())
	}
	t.setKey(key)

	return t, true
}

// endsWithVersionColumns reports whether the last columns look like the implicit ones of system versioning.
func endsWithVersionColumns(columns []loggedColumn) bool {
	last := columns[max(len(columns)-2, 0):]

	return slices.EqualFunc(last, implicitVersionColumns(), func(logged loggedColumn, c Column) bool {
		return logged.compareExactly(&c) == nil
	})
}

// definition returns the known column if it fits, or else a new one. It reports whether the result is complete.
func (c *loggedColumn) definition(known *Table) (Column, bool) {
	if i := known.Column(c.Name); i >= 0 && c.compareExactly(&known.Columns[i]) == nil {
		column := known.Columns[i]
		column.Name = c.Name
		if c.Labels != nil {
			column.Labels = c.Labels
		}

		return column, true
	}

	switch {
	case c.Type == "",
		c.hasCharset() && c.Charset == "",
		c.family() == labelFamily && c.Labels == nil,
		c.family() == clockFamily && c.Scale == NoLength:
		return Column{}, false
	}

	column := c.Column
	if c.isLongString() {
		column.Type, column.Length = textTypeFor(1<<(8*c.Length)-1), NoLength
	} else if c.isShortString() {
		column.Length /= charsetWidth(c.Charset)
	}
	column.resolveStringType()

	return column, true
}
