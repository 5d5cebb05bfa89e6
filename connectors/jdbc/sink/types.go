package sink

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// kind is what the values of a field mean, or what a column holds.
type kind uint8

const (
	textKind kind = iota // of a column also any type that has no kind of its own
	booleanKind
	int8Kind
	int16Kind
	int32Kind
	int64Kind // of a column any integer
	float32Kind
	float64Kind // of a column any float
	decimalKind
	bytesKind
	bitsKind
	dateKind
	timeKind
	zonedTimeKind
	localTimestampKind // a date and a time in no zone
	instantKind        // a point in time, for which the Java connectors create a column without a zone
	zonedTimestampKind
	durationKind
	jsonKind     // a string with JSON
	documentKind // a struct or a map, or an object or an array of JSON without a schema
	arrayKind
	uuidKind
	xmlKind
	pointKind
	geometryKind
)

func (k kind) isInteger() bool { return int8Kind <= k && k <= int64Kind }

func (k kind) isNumber() bool { return int8Kind <= k && k <= decimalKind }

func (k kind) isString() bool { return k == textKind || k == uuidKind || k == jsonKind }

func (k kind) isTemporal() bool { return dateKind <= k && k <= zonedTimestampKind }

func (k kind) isTimeOfDay() bool { return k == timeKind || k == zonedTimeKind }

// field is a part of a record that has a column.
type field struct {
	name   string // of the column
	schema *connectapi.Schema
	kind   kind
	unit   time.Duration // of an integer that is a time
	isKey  bool
	index  int // among the values of the key and the row

	isInferred bool // the record has no schema

	// These are for Kafka Connect's own dates and timestamps.
	isJulian          bool // before 15 October 1582
	isCalendarAssumed bool // the user has not said whether that is so

	hasTimesInUTC bool // its values of Kafka Connect's own Time are in UTC, and not what a clock showed
}

// logicalType is a schema whose name gives it a meaning.
type logicalType struct {
	physical connectapi.Type
	kind     kind
	unit     time.Duration
}

const day = 24 * time.Hour

var logicalTypes = map[string]logicalType{
	connectapi.DecimalName:   {connectapi.TypeBytes, decimalKind, 0},
	connectapi.DateName:      {connectapi.TypeInt32, dateKind, day},
	connectapi.TimeName:      {connectapi.TypeInt32, timeKind, time.Millisecond},
	connectapi.TimestampName: {connectapi.TypeInt64, instantKind, time.Millisecond},

	jsonIntegerName: {connectapi.TypeString, decimalKind, 0},
	jsonNumberName:  {connectapi.TypeString, float64Kind, 0},
	jsonArrayName:   {connectapi.TypeString, documentKind, 0},
	jsonObjectName:  {connectapi.TypeString, documentKind, 0},

	"io.debezium.time.Date":           {connectapi.TypeInt32, dateKind, day},
	"io.debezium.time.Time":           {connectapi.TypeInt32, timeKind, time.Millisecond},
	"io.debezium.time.MicroTime":      {connectapi.TypeInt64, timeKind, time.Microsecond},
	"io.debezium.time.NanoTime":       {connectapi.TypeInt64, timeKind, time.Nanosecond},
	"io.debezium.time.Timestamp":      {connectapi.TypeInt64, localTimestampKind, time.Millisecond},
	"io.debezium.time.MicroTimestamp": {connectapi.TypeInt64, localTimestampKind, time.Microsecond},
	"io.debezium.time.NanoTimestamp":  {connectapi.TypeInt64, localTimestampKind, time.Nanosecond},
	"io.debezium.time.IsoDate":        {connectapi.TypeString, dateKind, 0},
	"io.debezium.time.IsoTime":        {connectapi.TypeString, timeKind, 0},
	"io.debezium.time.IsoTimestamp":   {connectapi.TypeString, localTimestampKind, 0},
	"io.debezium.time.ZonedTime":      {connectapi.TypeString, zonedTimeKind, 0},
	"io.debezium.time.ZonedTimestamp": {connectapi.TypeString, zonedTimestampKind, 0},
	"io.debezium.time.MicroDuration":  {connectapi.TypeInt64, durationKind, time.Microsecond},

	"io.debezium.data.VariableScaleDecimal": {connectapi.TypeStruct, decimalKind, 0},
	"io.debezium.data.Bits":                 {connectapi.TypeBytes, bitsKind, 0},
	"io.debezium.data.Json":                 {connectapi.TypeString, jsonKind, 0},
	"io.debezium.data.Uuid":                 {connectapi.TypeString, uuidKind, 0},
	"io.debezium.data.Xml":                  {connectapi.TypeString, xmlKind, 0},
	"io.debezium.data.geometry.Point":       {connectapi.TypeStruct, pointKind, 0},
	"io.debezium.data.geometry.Geometry":    {connectapi.TypeStruct, geometryKind, 0},
	"io.debezium.data.geometry.Geography":   {connectapi.TypeStruct, geometryKind, 0},
}

var physicalKinds = map[connectapi.Type]kind{
	connectapi.TypeBoolean: booleanKind,
	connectapi.TypeInt8:    int8Kind,
	connectapi.TypeInt16:   int16Kind,
	connectapi.TypeInt32:   int32Kind,
	connectapi.TypeInt64:   int64Kind,
	connectapi.TypeFloat32: float32Kind,
	connectapi.TypeFloat64: float64Kind,
	connectapi.TypeString:  textKind,
	connectapi.TypeBytes:   bytesKind,
	connectapi.TypeArray:   arrayKind,
	connectapi.TypeMap:     documentKind,
	connectapi.TypeStruct:  documentKind,
}

func newField(name string, schema *connectapi.Schema) field {
	if logical, ok := logicalTypes[schema.Name()]; ok && logical.physical == schema.Type() {
		return field{name: name, schema: schema, kind: logical.kind, unit: logical.unit}
	}
	return field{name: name, schema: schema, kind: physicalKinds[schema.Type()]}
}

// typeName returns the type of a field for a user.
func (f field) typeName() string {
	if _, isLogical := logicalTypes[f.schema.Name()]; isLogical {
		return f.schema.Name()
	}
	return f.schema.Type().String()
}

// number returns a parameter of the field's schema, or 0.
func (f field) number(parameter string) int {
	text, _ := f.schema.Parameter(parameter)
	n, _ := strconv.Atoi(text)
	return n
}

// newTypes has the types of new columns in PostgreSQL, MySQL, SQLite, SQL Server and Oracle.
var newTypes = map[kind][5]string{
	textKind:           {"TEXT", "LONGTEXT", "TEXT", "nvarchar(max)", "VARCHAR2(4000)"},
	booleanKind:        {"BOOLEAN", "TINYINT(1)", "INTEGER", "bit", "NUMBER(1,0)"},
	int8Kind:           {"SMALLINT", "TINYINT", "INTEGER", "smallint", "NUMBER(3,0)"},
	int16Kind:          {"SMALLINT", "SMALLINT", "INTEGER", "smallint", "NUMBER(5,0)"},
	int32Kind:          {"INT", "INT", "INTEGER", "int", "NUMBER(10,0)"},
	int64Kind:          {"BIGINT", "BIGINT", "INTEGER", "bigint", "NUMBER(19,0)"},
	float32Kind:        {"REAL", "FLOAT", "REAL", "real", "BINARY_FLOAT"},
	float64Kind:        {"DOUBLE PRECISION", "DOUBLE", "REAL", "float", "BINARY_DOUBLE"},
	decimalKind:        {"DECIMAL", "DECIMAL(65,30)", "NUMERIC", "decimal(38,10)", "NUMBER"},
	bytesKind:          {"BYTEA", "LONGBLOB", "BLOB", "varbinary(max)", "BLOB"},
	bitsKind:           {"BIT VARYING", "LONGBLOB", "BLOB", "varbinary(max)", "BLOB"},
	dateKind:           {"DATE", "DATE", "DATE", "date", "DATE"},
	timeKind:           {"TIME", "TIME(6)", "TIME", "time", "VARCHAR2(32)"},
	zonedTimeKind:      {"TIMETZ", "VARCHAR(32)", "TEXT", "varchar(32)", "VARCHAR2(32)"},
	localTimestampKind: {"TIMESTAMP", "DATETIME(6)", "TIMESTAMP", "datetime2", "TIMESTAMP"},
	instantKind:        {"TIMESTAMP", "DATETIME(6)", "TIMESTAMP", "datetime2", "TIMESTAMP"},
	zonedTimestampKind: {"TIMESTAMPTZ", "DATETIME(6)", "TIMESTAMP", "datetimeoffset", "TIMESTAMP WITH TIME ZONE"},
	durationKind:       {"INTERVAL", "BIGINT", "INTEGER", "bigint", "NUMBER(19,0)"},
	jsonKind:           {"JSON", "JSON", "TEXT", "nvarchar(max)", "CLOB"},
	documentKind:       {"JSONB", "JSON", "TEXT", "nvarchar(max)", "CLOB"},
	arrayKind:          {"JSONB", "JSON", "TEXT", "nvarchar(max)", "CLOB"},
	uuidKind:           {"UUID", "VARCHAR(36)", "TEXT", "uniqueidentifier", "VARCHAR2(36)"},
	xmlKind:            {"XML", "LONGTEXT", "TEXT", "xml", "CLOB"},
	pointKind:          {"POINT", "POINT", "BLOB", "varbinary(max)", "BLOB"},
	geometryKind:       {"BYTEA", "GEOMETRY", "BLOB", "varbinary(max)", "BLOB"},
}

var placeInNewTypes = map[sqldb.Dialect]int{
	sqldb.PostgreSQL: 0, sqldb.MySQL: 1, sqldb.MariaDB: 1, sqldb.SQLite: 2, sqldb.SQLServer: 3, sqldb.Oracle: 4,
}

// exactSQLiteDigits is how many digits SQLite keeps of a number that is no integer.
const exactSQLiteDigits = 15

// newType returns the type of a new column. keyColumns is the number of columns in the table's key.
func newType(d sqldb.Dialect, f field, keyColumns int) string {
	usual := newTypes[f.kind][placeInNewTypes[d]]
	length := f.number("length")
	hasFixedBits := 0 < length && length <= 64 && !isBitVarying(f)
	hasScale := f.kind == decimalKind && f.schema.Type() == connectapi.TypeBytes
	precision, scale := f.number("connect.decimal.precision"), max(f.number("scale"), 0)

	switch {
	case hasScale && d.IsMySQL():
		return fmt.Sprintf("DECIMAL(65,%d)", min(scale, 30))
	case hasScale && d == sqldb.SQLServer:
		return fmt.Sprintf("decimal(38,%d)", min(scale, 38))
	case f.kind == decimalKind && d == sqldb.SQLite && (!hasScale || precision > exactSQLiteDigits):
		return "TEXT"

	case f.kind == bitsKind && (d == sqldb.PostgreSQL || d.IsMySQL()) && hasFixedBits:
		return fmt.Sprintf("BIT(%d)", length)
	case f.kind == arrayKind && d == sqldb.PostgreSQL:
		if element := newField("", f.schema.Elem()); element.schema.Type().Primitive() {
			return newType(d, element, 0) + "[]"
		}
	case f.isKey:
		return keyType(d, usual, keyColumns)
	}
	return usual
}

// isBitVarying reports whether Debezium says that the values of a field may have fewer bits than its length.
func isBitVarying(f field) bool {
	name, _ := f.schema.Parameter("__debezium.source.column.type")
	return strings.EqualFold(name, "varbit")
}

// keyType returns a type that can be in a key, in place of one that has no limit. Strings that differ in their case
// are different keys; in MySQL createTable adds the collation for that.
func keyType(d sqldb.Dialect, usual string, keyColumns int) string {
	switch {
	case usual == "LONGTEXT": // a key has at most 3,072 bytes, and a character four
		return fmt.Sprintf("VARCHAR(%d) %s", min(255, 766/keyColumns), keyCharacterSet)
	case usual == "LONGBLOB":
		return "VARBINARY(255)"
	case usual == "nvarchar(max)":
		return "nvarchar(450) COLLATE Latin1_General_100_BIN2"
	case usual == "varbinary(max)":
		return "varbinary(900)"
	case usual == "BLOB" && d == sqldb.Oracle:
		return "RAW(2000)"
	}
	return usual
}

// columnKinds has the kinds of the types of all dialects. kindOfColumn has the exceptions.
var columnKinds = func() map[string]kind {
	kinds := map[string]kind{}
	for k, types := range map[kind]string{
		booleanKind:        "boolean,bool",
		int64Kind:          "tinyint,smallint,mediumint,int,integer,bigint,year",
		float64Kind:        "real,float,double,double precision,binary_float,binary_double",
		decimalKind:        "decimal,numeric,number",
		bytesKind:          "bytea,binary,varbinary,tinyblob,blob,mediumblob,longblob,image,raw",
		bitsKind:           "bit,bit varying",
		dateKind:           "date",
		timeKind:           "time,time without time zone",
		zonedTimeKind:      "time with time zone",
		localTimestampKind: "timestamp,timestamp without time zone,datetime,datetime2,smalldatetime",
		zonedTimestampKind: "timestamp with time zone,timestamp with local time zone,datetimeoffset",
		durationKind:       "interval",
		jsonKind:           "json,jsonb",
		pointKind:          "point",
		geometryKind:       "geometry,geography,geomcollection,geometrycollection",
	} {
		for name := range strings.SplitSeq(types, ",") {
			kinds[name] = k
		}
	}
	return kinds
}()

// kindOfColumn returns what a column of a type holds.
func kindOfColumn(d sqldb.Dialect, typeName string) kind {
	typeName = strings.TrimSuffix(typeName, " unsigned")
	isShape := typeName == "point" || strings.HasSuffix(typeName, "linestring") ||
		strings.HasSuffix(typeName, "polygon")

	switch {
	case strings.HasSuffix(typeName, "[]"):
		return arrayKind
	case d.IsMySQL() && typeName == "timestamp":
		return zonedTimestampKind
	case d.IsMySQL() && (isShape || typeName == "multipoint"):
		return geometryKind
	case d == sqldb.SQLServer && typeName == "bit":
		return booleanKind
	case d == sqldb.Oracle && typeName == "date":
		return localTimestampKind
	case d == sqldb.SQLite && columnKinds[typeName] == textKind:
		return kindOfSQLiteType(typeName)
	}
	return columnKinds[typeName[strings.LastIndexByte(typeName, '.')+1:]] // PostGIS may be in another schema
}
