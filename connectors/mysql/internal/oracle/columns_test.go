package oracle

import (
	"strings"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

// columnKind is a group of column types that accept the same values. A column is named after its kind, such as
// decimal_12, so configurations and rules can find it.
type columnKind struct {
	types    string // alternatives are separated by " | "
	values   string
	defaults string
	canBeKey bool
	only     mysqltest.Flavor
}

func kindOf(column string) columnKind {
	name, _, _ := strings.Cut(column, "_")
	return columnKinds[name]
}

// In values, each # stands for a random digit.
var columnKinds = map[string]columnKind{
	"id":        {types: "INT | BIGINT", values: "1########", canBeKey: true},
	"tinyint":   {types: "TINYINT | TINYINT(3)", values: "-128 | 127 | ##", defaults: "0 | -7 | '5'"},
	"utinyint":  {types: "TINYINT UNSIGNED", values: "255 | ##", defaults: "200"},
	"flag":      {types: "TINYINT(1)", values: "0 | 1 | 2 | -1", defaults: "0 | 1 | TRUE"},
	"bool":      {types: "BOOL | BOOLEAN", values: "0 | 1 | 2", defaults: "0 | TRUE"},
	"smallint":  {types: "SMALLINT", values: "-32768 | 32767 | ####", defaults: "12"},
	"usmallint": {types: "SMALLINT UNSIGNED | SMALLINT(5) UNSIGNED ZEROFILL", values: "65535 | ##", defaults: "65535"},
	"medium":    {types: "MEDIUMINT", values: "-8388608 | 8388607 | -####", defaults: "-1"},
	"umedium":   {types: "MEDIUMINT UNSIGNED", values: "16777215 | ######", defaults: "16777215"},
	"int":       {types: "INT | INTEGER | INT(7)", values: "-2147483648 | #########", defaults: "0 | '42' | (1 + 2)"},
	"uint":      {types: "INT UNSIGNED", values: "4294967295 | #########", defaults: "4294967295"},
	"bigint":    {types: "BIGINT", values: "-9223372036854775808 | ##################", defaults: "-5"},
	"ubigint": {
		types:    "BIGINT UNSIGNED",
		values:   "18446744073709551615 | 0 | 17################## | ######",
		defaults: "0 | 9223372036854775807",
		canBeKey: true,
	},
	"decimal": {
		types:    "DECIMAL(10,2) | DECIMAL | NUMERIC(12) | DECIMAL(20,9)",
		values:   "0 | -1 | #####.## | -###.#########",
		defaults: "0 | 1.5 | '-12.25'",
		canBeKey: true,
	},
	"wide":   {types: "DECIMAL(65,30)", values: "-##############################.#################### | 0.00000000#"},
	"float":  {types: "FLOAT | FLOAT(10)", values: "0 | -#.## | #.####### | 1e30", defaults: "0 | 1.5"},
	"scaled": {types: "FLOAT(9,3) | DOUBLE(12,4)", values: "0 | -##.###", defaults: "2.25"},
	"double": {types: "DOUBLE | DOUBLE PRECISION | FLOAT(40)", values: "#.############### | -1e300", defaults: "0.1"},
	"real":   {types: "REAL", values: "0 | #.##########", defaults: "1.5"},
	"bit":    {types: "BIT | BIT(1)", values: "0 | 1", defaults: "b'0' | b'1' | 1"},
	"bits":   {types: "BIT(10) | BIT(16) | BIT(33)", values: "0 | 513 | ###", defaults: "b'101' | b'1000000001'"},
	"word":   {types: "BIT(64)", values: "18446744073709551615 | ################"},

	"char": {types: "CHAR(12) | CHAR(100) | NCHAR(12)", values: "'' | 'a#  ' | 'äß€###'", defaults: "'' | 'x'"},
	"varchar": {
		types:    "VARCHAR(20) | VARCHAR(300) | VARCHAR(40) COLLATE utf8mb4_bin",
		values:   `'' | 'plain ####' | '日本語 ### ' | '😀###' | 'abcd😀#' | 'a''b\\c\n"\0#'`,
		defaults: "'' | 'none' | 'grün' | 'it''s'",
		canBeKey: true,
	},
	"latin":   {types: "VARCHAR(20) CHARACTER SET latin1 | TEXT CHARACTER SET latin1", values: "'café €##' | ''"},
	"chinese": {types: "VARCHAR(9) CHARACTER SET gbk | VARCHAR(9) CHARACTER SET utf16", values: "'中文##'"},
	"text":    {types: "TINYTEXT | TEXT | MEDIUMTEXT | LONGTEXT", values: "'' | REPEAT('é#', 60) | '😀 ##'"},
	"binary":  {types: "BINARY(4) | BINARY(16)", values: "x'' | x'##00' | x'ff##fe##'", defaults: "'abcd' | 'a'"},
	"varbinary": {
		types:    "VARBINARY(12) | VARBINARY(300)",
		values:   "x'' | x'00####00' | x'fbff############'",
		defaults: "'' | 'ab' | 0x4142",
		canBeKey: true,
	},
	"blob": {types: "TINYBLOB | BLOB | MEDIUMBLOB | LONGBLOB", values: "x'' | REPEAT(x'fb##', 50)"},
	"enum": {types: "ENUM('b','x y','ü') | ENUM('it''s','b','p,q')", values: "1 | 2 | 3", defaults: "'b'"},
	"set":  {types: "SET('a','b','c','d') | SET('a','c','é','x y')", values: "#", defaults: "'' | 'a,c'"},
	"json": {types: "JSON", values: `'{"a": 1#, "b": [true, null, "é\\n"]}' | '[]' | '"x"' | 'null' | '[1.5, -1##]'`},

	"year":     {types: "YEAR", values: "1901 | 2155 | 20##", defaults: "2020 | '1999'"},
	"zeroyear": {types: "YEAR", values: "0", only: mysqltest.MySQL}, // stops Debezium's snapshot of MariaDB
	"date": {
		types:    "DATE",
		values:   "'19##-03-1#' | '20##-12-2#' | '9999-12-31' | '1000-01-01' | '0001-01-01' | '0000-00-00'",
		defaults: "'2020-02-29' | '0000-00-00'",
		canBeKey: true,
	},
	"time":     {types: "TIME | TIME(3) | TIME(6)", values: "'00:00:00' | '1#:3#:0#.######'", defaults: "'12:30:00'"},
	"duration": {types: "TIME | TIME(2) | TIME(6)", values: "'838:59:59' | '-838:59:59' | '-1#:00:0#.##'"},
	"datetime": {
		types:    "DATETIME | DATETIME(2) | DATETIME(3) | DATETIME(4) | DATETIME(6)",
		values:   "'19##-03-1# 02:3#:00.######' | '20##-11-2# 23:59:5#' | '0000-00-00 00:00:00'",
		defaults: "'2020-01-02 03:04:05' | '0000-00-00 00:00:00'",
		canBeKey: true,
	},
	"timestamp": {
		types:    "TIMESTAMP | TIMESTAMP(1) | TIMESTAMP(3) | TIMESTAMP(6)",
		values:   "'201#-03-1# 02:3#:00.######' | '1970-01-01 00:00:01' | '0000-00-00 00:00:00'",
		defaults: "'2020-01-02 03:04:05' | '0000-00-00 00:00:00'",
	},
	"now": {
		types:    "TIMESTAMP | DATETIME",
		values:   "'202#-06-01 12:00:00'",
		defaults: "CURRENT_TIMESTAMP | NOW() ON UPDATE CURRENT_TIMESTAMP",
	},

	"point":      {types: "POINT", values: "POINT(#.#, -#) | ST_GeomFromText('POINT(1 #)', 3857)"},
	"line":       {types: "LINESTRING | GEOMETRY", values: "ST_GeomFromText('LINESTRING(0 0, # 1)')"},
	"polygon":    {types: "POLYGON | GEOMETRY", values: "ST_GeomFromText('POLYGON((0 0, 1# 0, 0 1, 0 0))', 3857)"},
	"points":     {types: "MULTIPOINT", values: "MULTIPOINT(POINT(#, 1), POINT(2, #))"},
	"collection": {types: "GEOMETRYCOLLECTION", values: "GEOMETRYCOLLECTION(POINT(#, 1))"},
	"vector":     {types: "VECTOR(3)", values: "STRING_TO_VECTOR('[#.#, -1, 0]')", only: mysqltest.MySQL},
	"uuid":       {types: "UUID", values: "'########-e89b-12d3-a456-4266141740##'", only: mysqltest.MariaDB},
	"computed":   {types: "INT AS (1 + 2) STORED | INT AS (7) VIRTUAL", values: "DEFAULT"},
}
