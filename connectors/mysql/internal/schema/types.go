package schema

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// family groups the types that follow the same rules.
type family int

const (
	otherFamily family = iota
	integerFamily
	fractionFamily
	clockFamily // types with seconds
	charFamily
	binaryFamily
	textFamily
	blobFamily
	labelFamily
	packedFamily // types of MariaDB that are logged as BINARY(n)
	geometryFamily
)

// These are the constants of java.sql.Types that Debezium uses.
const (
	jdbcBit            = -7
	jdbcBigInt         = -5
	jdbcVarBinary      = -3
	jdbcBinary         = -2
	jdbcChar           = 1
	jdbcDecimal        = 3
	jdbcInteger        = 4
	jdbcSmallInt       = 5
	jdbcFloat          = 6
	jdbcDouble         = 8
	jdbcVarChar        = 12
	jdbcDate           = 91
	jdbcTime           = 92
	jdbcTimestamp      = 93
	jdbcOther          = 1111
	jdbcBlob           = 2004
	jdbcZonedTimestamp = 2014
)

type dataType struct {
	family   family
	code     byte // in table maps
	jdbcType int
	size     int // the fewest bytes of a value; for TEXT and BLOB, the bytes of its length
}

var dataTypes = map[string]dataType{
	"tinyint":   {integerFamily, mysql.MYSQL_TYPE_TINY, jdbcSmallInt, 1},
	"smallint":  {integerFamily, mysql.MYSQL_TYPE_SHORT, jdbcSmallInt, 2},
	"mediumint": {integerFamily, mysql.MYSQL_TYPE_INT24, jdbcInteger, 3},
	"int":       {integerFamily, mysql.MYSQL_TYPE_LONG, jdbcInteger, 4},
	"bigint":    {integerFamily, mysql.MYSQL_TYPE_LONGLONG, jdbcBigInt, 8},
	"decimal":   {fractionFamily, mysql.MYSQL_TYPE_NEWDECIMAL, jdbcDecimal, 0},
	"float":     {fractionFamily, mysql.MYSQL_TYPE_FLOAT, jdbcFloat, 4},
	"double":    {fractionFamily, mysql.MYSQL_TYPE_DOUBLE, jdbcDouble, 8},
	"bit":       {otherFamily, mysql.MYSQL_TYPE_BIT, jdbcBit, 0},

	"year":      {otherFamily, mysql.MYSQL_TYPE_YEAR, jdbcInteger, 1},
	"date":      {otherFamily, mysql.MYSQL_TYPE_DATE, jdbcDate, 3},
	"time":      {clockFamily, mysql.MYSQL_TYPE_TIME2, jdbcTime, 3},
	"datetime":  {clockFamily, mysql.MYSQL_TYPE_DATETIME2, jdbcTimestamp, 5},
	"timestamp": {clockFamily, mysql.MYSQL_TYPE_TIMESTAMP2, jdbcZonedTimestamp, 4},

	"char":      {charFamily, mysql.MYSQL_TYPE_STRING, jdbcChar, 0},
	"varchar":   {charFamily, mysql.MYSQL_TYPE_VARCHAR, jdbcVarChar, 0},
	"binary":    {binaryFamily, mysql.MYSQL_TYPE_STRING, jdbcBinary, 0},
	"varbinary": {binaryFamily, mysql.MYSQL_TYPE_VARCHAR, jdbcVarBinary, 0},
	"enum":      {labelFamily, mysql.MYSQL_TYPE_ENUM, jdbcChar, 1},
	"set":       {labelFamily, mysql.MYSQL_TYPE_SET, jdbcChar, 1},

	"tinytext":   {textFamily, mysql.MYSQL_TYPE_BLOB, jdbcVarChar, 1},
	"text":       {textFamily, mysql.MYSQL_TYPE_BLOB, jdbcVarChar, 2},
	"mediumtext": {textFamily, mysql.MYSQL_TYPE_BLOB, jdbcVarChar, 3},
	"longtext":   {textFamily, mysql.MYSQL_TYPE_BLOB, jdbcVarChar, 4},
	"tinyblob":   {blobFamily, mysql.MYSQL_TYPE_BLOB, jdbcBlob, 1},
	"blob":       {blobFamily, mysql.MYSQL_TYPE_BLOB, jdbcBlob, 2},
	"mediumblob": {blobFamily, mysql.MYSQL_TYPE_BLOB, jdbcBlob, 3},
	"longblob":   {blobFamily, mysql.MYSQL_TYPE_BLOB, jdbcBlob, 4},

	"json":   {otherFamily, mysql.MYSQL_TYPE_JSON, jdbcOther, 0},
	"vector": {otherFamily, mysql.MYSQL_TYPE_VECTOR, jdbcOther, 0},
	"uuid":   {packedFamily, mysql.MYSQL_TYPE_STRING, jdbcOther, 16},
	"inet4":  {packedFamily, mysql.MYSQL_TYPE_STRING, jdbcOther, 4},
	"inet6":  {packedFamily, mysql.MYSQL_TYPE_STRING, jdbcOther, 16},

	"geometry":           {geometryFamily, mysql.MYSQL_TYPE_GEOMETRY, jdbcOther, 0},
	"point":              {geometryFamily, mysql.MYSQL_TYPE_GEOMETRY, jdbcOther, 0},
	"linestring":         {geometryFamily, mysql.MYSQL_TYPE_GEOMETRY, jdbcOther, 0},
	"polygon":            {geometryFamily, mysql.MYSQL_TYPE_GEOMETRY, jdbcOther, 0},
	"multipoint":         {geometryFamily, mysql.MYSQL_TYPE_GEOMETRY, jdbcOther, 0},
	"multilinestring":    {geometryFamily, mysql.MYSQL_TYPE_GEOMETRY, jdbcOther, 0},
	"multipolygon":       {geometryFamily, mysql.MYSQL_TYPE_GEOMETRY, jdbcOther, 0},
	"geometrycollection": {geometryFamily, mysql.MYSQL_TYPE_GEOMETRY, jdbcOther, 0},
}

var typeSynonyms = map[string]string{
	"int1": "tinyint", "int2": "smallint", "int3": "mediumint", "int4": "int", "int8": "bigint",
	"integer": "int", "middleint": "mediumint", "boolean": "bool", "sql_tsi_year": "year",
	"dec": "decimal", "numeric": "decimal", "fixed": "decimal",
	"float4": "float", "float8": "double", "real": "double",
	"character": "char", "nchar": "char", "nvarchar": "varchar", "varcharacter": "varchar",
	"varchar2": "varchar", "raw": "varbinary", "clob": "longtext", "geomcollection": "geometrycollection",
}

// These are the default display widths of integers.
var (
	signedWidths   = map[string]int{"tinyint": 4, "smallint": 6, "mediumint": 9, "int": 11, "bigint": 20}
	unsignedWidths = map[string]int{"tinyint": 3, "smallint": 5, "mediumint": 8, "int": 10, "bigint": 20}
)

// binaryTypes contains what each text type becomes with the character set binary.
var binaryTypes = map[string]string{
	"char": "binary", "varchar": "varbinary",
	"tinytext": "tinyblob", "text": "blob", "mediumtext": "mediumblob", "longtext": "longblob",
}

const (
	maxVarcharBytes   = 65535
	maxFloatPrecision = 24 // in bits; FLOAT(25) is a DOUBLE
	defaultDimensions = 2048
	bytesPerDimension = 4
)

func (c *Column) family() family {
	return dataTypes[c.Type].family
}

func (c *Column) hasCharset() bool {
	return c.family() == charFamily || c.family() == textFamily || c.family() == labelFamily
}

func (c *Column) isNumber() bool {
	return c.family() == integerFamily || c.family() == fractionFamily
}

// isShortString reports whether the type is CHAR, VARCHAR, BINARY or VARBINARY.
func (c *Column) isShortString() bool {
	return c.family() == charFamily || c.family() == binaryFamily
}

// isLongString reports whether the type is TEXT or BLOB, of any size.
func (c *Column) isLongString() bool {
	return c.family() == textFamily || c.family() == blobFamily
}

// resolve returns the column that the server makes of a definition, in a table with the given character set.
func (spec *columnSpec) resolve(d Dialect, tableCharset string) (Column, error) {
	c := spec.Column
	if !c.hasCharset() {
		c.Charset = ""
	} else if c.Charset = cmp.Or(c.Charset, tableCharset); c.Charset == "" {
		return c, fmt.Errorf("the character set of column %s is not known", c.Name)
	}

	for _, label := range spec.labels {
		text, ok := label.text, true
		if label.kind == binaryToken {
			text, ok = decodeHex(label.text, c.Charset)
		}
		if !ok && c.Charset != binaryCharset {
			return c, fmt.Errorf("a label of column %s cannot be converted from %s", c.Name, c.Charset)
		}

		if c.Charset != binaryCharset {
			text = strings.TrimRight(text, " ")
		}
		c.Labels = append(c.Labels, strings.ToValidUTF8(text, "\ufffd"))
	}

	c.resolveLength(d)
	c.resolveStringType()

	return c, nil
}

// resolveLength sets the length and the scale to what SHOW CREATE TABLE says.
func (c *Column) resolveLength(d Dialect) {
	showsWidths := !d.isMySQLSince(80019)

	switch c.Type {
	case "tinyint", "smallint", "mediumint", "int", "bigint":
		isBoolean := c.Type == "tinyint" && c.Length == 1 && !c.IsUnsigned
		switch {
		case !showsWidths && !isBoolean && !c.IsZerofill:
			c.Length = NoLength
		case c.Length <= 0 && c.IsUnsigned:
			c.Length = unsignedWidths[c.Type]
		case c.Length <= 0:
			c.Length = signedWidths[c.Type]
		}

	case "year":
		c.IsUnsigned, c.IsZerofill = false, false
		if !showsWidths {
			c.Length = NoLength
		} else if c.Length != 2 {
			c.Length = 4
		}

	case "float", "double":
		if c.Scale == NoLength {
			if c.Length > maxFloatPrecision {
				c.Type = "double"
			}
			c.Length = NoLength
		}

	case "decimal":
		c.Scale = max(c.Scale, 0)
		if c.Length <= 0 {
			c.Length = 10
		}

	case "time", "datetime", "timestamp":
		c.Scale = max(c.Scale, 0)
	case "bit":
		c.Length = max(c.Length, 1)

	case "char", "binary":
		if c.Length == NoLength {
			c.Length = 1
		}

	case "text", "blob":
		if c.Length == 0 && d.isMySQLSince(80000) {
			c.Length = 1
		}

	case "vector":
		if c.Length == NoLength {
			c.Length = defaultDimensions
		}
	}
}

// resolveStringType chooses the type that fits the length and the character set of a string.
func (c *Column) resolveStringType() {
	if c.Charset == binaryCharset && c.family() != labelFamily {
		c.Type, c.Charset = binaryTypes[c.Type], ""
	}

	bytes := c.Length * charsetWidth(c.Charset)
	if c.isLongString() || c.isShortString() && bytes > maxVarcharBytes {
		switch {
		case bytes > 0 && c.hasCharset():
			c.Type = textTypeFor(bytes)
		case bytes > 0:
			c.Type = binaryTypes[textTypeFor(bytes)]
		}
		c.Length = NoLength
	}

	c.IsJSON = c.IsJSON && c.Type == "longtext"
}

// textTypeFor returns the smallest TEXT type that holds a number of bytes.
func textTypeFor(bytes int) string {
	switch {
	case bytes < 1<<8:
		return "tinytext"
	case bytes < 1<<16:
		return "text"
	case bytes < 1<<24:
		return "mediumtext"
	default:
		return "longtext"
	}
}

// convert applies CONVERT TO CHARACTER SET. A TEXT column grows so that it holds as many characters as before.
func (c *Column) convert(charset string) error {
	if !c.hasCharset() || c.Charset == binaryCharset || c.Charset == charset {
		return nil
	}

	// The server does not convert labels. It keeps their bytes, which may mean something else now.
	for _, label := range c.Labels {
		if !isStoredAsUTF8(label, c.Charset) || !isStoredAsUTF8(label, charset) {
			return fmt.Errorf("the labels of column %s are not known after the conversion to %s", c.Name, charset)
		}
	}

	if c.family() == textFamily {
		c.Length = (1<<(8*dataTypes[c.Type].size) - 1) / charsetWidth(c.Charset)
	}

	c.Charset = charset
	c.resolveStringType()

	return nil
}
