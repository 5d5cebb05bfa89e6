package schema

import (
	"errors"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// These are the type codes of MariaDB's compressed columns.
const (
	compressedBlobCode    = 140
	compressedVarcharCode = 141
)

// loggedTypes maps type codes to types. A string counts as text until its character set is known.
var loggedTypes = map[byte]string{
	mysql.MYSQL_TYPE_TINY:       "tinyint",
	mysql.MYSQL_TYPE_SHORT:      "smallint",
	mysql.MYSQL_TYPE_INT24:      "mediumint",
	mysql.MYSQL_TYPE_LONG:       "int",
	mysql.MYSQL_TYPE_LONGLONG:   "bigint",
	mysql.MYSQL_TYPE_NEWDECIMAL: "decimal",
	mysql.MYSQL_TYPE_FLOAT:      "float",
	mysql.MYSQL_TYPE_DOUBLE:     "double",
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
	mysql.MYSQL_TYPE_STRING:     "char",
	mysql.MYSQL_TYPE_VARCHAR:    "varchar",
	mysql.MYSQL_TYPE_VAR_STRING: "varchar",
	mysql.MYSQL_TYPE_ENUM:       "enum",
	mysql.MYSQL_TYPE_SET:        "set",
	mysql.MYSQL_TYPE_BLOB:       "text",
	mysql.MYSQL_TYPE_JSON:       "json",
	mysql.MYSQL_TYPE_VECTOR:     "vector",
	mysql.MYSQL_TYPE_GEOMETRY:   "geometry",
	compressedBlobCode:          "text",
	compressedVarcharCode:       "varchar",
}

// geometryTypes are in the order of their numbers in table maps.
var geometryTypes = []string{
	"geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon", "geometrycollection",
}

// loggedColumn is what a table map says about a column. Whatever it does not say is empty or NoLength.
//
// The Length of a short string counts bytes. That of a long string is the number of bytes that store its length.
type loggedColumn struct {
	Column
	hasSign     bool
	isUncertain bool // the lengths are not known, and CHAR cannot be told from ENUM and SET
}

// readTableMap returns the columns of a table map. It does not use go-mysql's accessors for the optional metadata,
// because they miscount after vectors and compressed columns.
func readTableMap(m *replication.TableMapEvent, charsetOf func(uint64) string) ([]loggedColumn, error) {
	count := len(m.ColumnType)
	if len(m.ColumnMeta) < count || len(m.NullBitmap)*8 < count {
		return nil, errors.New("the table map is incomplete")
	}

	columns := make([]loggedColumn, count)
	isUncertain := false
	for i, code := range m.ColumnType {
		c := &columns[i]
		c.Type, c.Length, c.Scale = loggedTypes[code], NoLength, NoLength
		_, c.IsNullable = m.Nullable(i)
		if i < len(m.ColumnName) {
			c.Name = string(m.ColumnName[i])
		}

		// go-mysql skips the metadata of a compressed column, and so misreads that of all later ones.
		isCompressed := code == compressedBlobCode || code == compressedVarcharCode
		isUncertain = isUncertain || isCompressed && m.ColumnMeta[i] == 0
		if c.isUncertain = isUncertain; !isUncertain {
			c.readLength(code, int(m.ColumnMeta[i]))
		}
	}

	readSigns(m, columns)
	if !isUncertain && charsetOf != nil {
		readCharsets(m, columns, charsetOf)
		readLabels(columnsOfType(columns, "enum"), m.EnumStrValue)
		readLabels(columnsOfType(columns, "set"), m.SetStrValue)
	}

	for i, c := range columnsOfType(columns, "geometry") {
		if i < len(m.GeometryType) && m.GeometryType[i] < uint64(len(geometryTypes)) {
			c.Type = geometryTypes[m.GeometryType[i]]
		}
	}

	return columns, nil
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
		if c.Type = loggedTypes[byte(high|lengthBits)]; c.Type == "char" {
			c.Length = (^high&lengthBits)<<4 | low
		}
	}
}

func columnsOfType(columns []loggedColumn, types ...string) []*loggedColumn {
	var found []*loggedColumn
	for i := range columns {
		if slices.Contains(types, columns[i].Type) {
			found = append(found, &columns[i])
		}
	}

	return found
}

func readSigns(m *replication.TableMapEvent, columns []loggedColumn) {
	numbers := columnsOfType(columns,
		"tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "float", "double", "year")

	for i, c := range numbers {
		if i/8 < len(m.SignednessBitmap) && c.isNumber() {
			c.hasSign, c.IsUnsigned = true, m.SignednessBitmap[i/8]&(0x80>>(i%8)) != 0
		}
	}
}

func readCharsets(m *replication.TableMapEvent, columns []loggedColumn, charsetOf func(uint64) string) {
	// Only MariaDB logs a collation for geometries.
	types := []string{"char", "varchar", "text", "vector"}
	if i := slices.Index(m.ColumnType, mysql.MYSQL_TYPE_GEOMETRY); i >= 0 && m.IsCharacterColumn(i) {
		types = append(types, "geometry")
	}

	for i, c := range columnsOfType(columns, types...) {
		if collation, ok := findCollation(i, m.ColumnCharset, m.DefaultCharset); ok && c.hasCharset() {
			c.Charset = normalizeCharset(charsetOf(collation))
		}
	}

	for i, c := range columnsOfType(columns, "enum", "set") {
		if collation, ok := findCollation(i, m.EnumSetColumnCharset, m.EnumSetDefaultCharset); ok {
			c.Charset = normalizeCharset(charsetOf(collation))
		}
	}
}

// findCollation returns the nth collation. A table map either lists them all, or has a default that is followed by
// the exceptions, as pairs of a position and a collation.
func findCollation(n int, all, withDefault []uint64) (uint64, bool) {
	if n < len(all) {
		return all[n], true
	}
	if len(withDefault) == 0 {
		return 0, false
	}

	for i := 1; i+1 < len(withDefault); i += 2 {
		if withDefault[i] == uint64(n) {
			return withDefault[i+1], true
		}
	}

	return withDefault[0], true
}

func readLabels(columns []*loggedColumn, labels [][][]byte) {
	for i, c := range columns[:min(len(columns), len(labels))] {
		for _, label := range labels[i] {
			text, ok := decodeText(label, c.Charset)
			if !ok {
				c.Labels = nil
				break
			}
			c.Labels = append(c.Labels, text)
		}
	}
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
	columns, err := readTableMap(m, charsetOf)
	if err != nil || len(m.ColumnName) == 0 {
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

		return column, !c.isUncertain
	}

	switch {
	case c.Type == "", c.isUncertain,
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
