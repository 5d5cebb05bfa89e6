package cells

import (
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Field is a part of a record that has a column.
type Field struct {
	*table.Type
	Name         string // of the column
	NameInRecord string // empty for a key or a value without fields
	IsKey        bool
	Index        int // among the values of the key and the row

	IsInferred bool // the record has no schema

	// These are for Kafka Connect's own dates and timestamps.
	IsJulian          bool // before 15 October 1582
	IsCalendarAssumed bool // the user has not said whether that is so

	HasTimesInUTC   bool // its values of Kafka Connect's own Time are in UTC, and not what a clock showed
	TimesAsInterval bool // see time.column.type
}

// NewField returns a field with the type of its schema.
func NewField(name string, schema *connectapi.Schema) Field {
	t := table.TypeOf(schema)
	if t.Kind == table.Enum || t.Kind == table.Interval {
		t = table.PhysicalTypeOf(schema)
	}
	return Field{Type: t, Name: name}
}

// CountKeys returns how many of the first fields are those of the key.
func CountKeys(fields []Field) (n int) {
	for n < len(fields) && fields[n].IsKey {
		n++
	}
	return n
}

// AsInstant makes the integers or strings of a field points in time.
func (f *Field) AsInstant(unit time.Duration) {
	instant := *f.Type
	instant.Kind, instant.Unit = table.Instant, unit
	f.Type = &instant
}

// isStructured reports whether the values are times in structs. Only a column of times gets them as such.
func (f Field) isStructured() bool {
	return f.Schema.Type() == connectapi.TypeStruct && (f.Kind.HasDate() || f.Kind == table.Duration)
}

// hasZonedText reports whether the values are instants with an offset. For any other instant the Java connectors create a column
// without a zone.
func (f Field) hasZonedText() bool { return f.Kind == table.Instant && f.Unit == 0 }

// isInterval reports whether the values are texts with months, days and a time. PostgreSQL reads them as they are.
func (f Field) isInterval() bool {
	return f.Kind == table.String && table.TypeOf(f.Schema).Kind == table.Interval
}

// isBitVarying reports whether the values may have fewer bits than the field's length.
func (f Field) isBitVarying() bool { return f.SourceType() == "VARBIT" }

func isTimeOfDay(k table.Kind) bool { return k == table.Time || k == table.ZonedTime }

// IsTemporal reports whether a kind is a date, a time of day or both.
func IsTemporal(k table.Kind) bool { return k.HasDate() || isTimeOfDay(k) }

// IsDocument reports whether the values of a kind consist of others.
func IsDocument(k table.Kind) bool { return k == table.Array || k == table.Map || k == table.Struct }

// nativeTypes are the types of a new column in PostgreSQL, MySQL, SQLite, SQL Server and Oracle.
type nativeTypes [5]string

var (
	documentTypes = nativeTypes{"JSONB", "JSON", "TEXT", "nvarchar(max)", "CLOB"}
	pointTypes    = nativeTypes{"POINT", "POINT", "BLOB", "varbinary(max)", "BLOB"}
)

var newTypes = map[table.Kind]nativeTypes{
	table.String:    {"TEXT", "LONGTEXT", "TEXT", "nvarchar(max)", "VARCHAR2(4000)"},
	table.Bool:      {"BOOLEAN", "TINYINT(1)", "INTEGER", "bit", "NUMBER(1,0)"},
	table.Int8:      {"SMALLINT", "TINYINT", "INTEGER", "smallint", "NUMBER(3,0)"},
	table.Int16:     {"SMALLINT", "SMALLINT", "INTEGER", "smallint", "NUMBER(5,0)"},
	table.Int32:     {"INT", "INT", "INTEGER", "int", "NUMBER(10,0)"},
	table.Int64:     {"BIGINT", "BIGINT", "INTEGER", "bigint", "NUMBER(19,0)"},
	table.Float32:   {"REAL", "FLOAT", "REAL", "real", "BINARY_FLOAT"},
	table.Float64:   {"DOUBLE PRECISION", "DOUBLE", "REAL", "float", "BINARY_DOUBLE"},
	table.Decimal:   {"DECIMAL", "DECIMAL(65,30)", "NUMERIC", "decimal(38,10)", "NUMBER"},
	table.Bytes:     {"BYTEA", "LONGBLOB", "BLOB", "varbinary(max)", "BLOB"},
	table.Bits:      {"BIT VARYING", "LONGBLOB", "BLOB", "varbinary(max)", "BLOB"},
	table.Date:      {"DATE", "DATE", "DATE", "date", "DATE"},
	table.Time:      {"TIME", "TIME(6)", "TIME", "time", "VARCHAR2(32)"},
	table.ZonedTime: {"TIMETZ", "VARCHAR(32)", "TEXT", "varchar(32)", "VARCHAR2(32)"},
	table.Timestamp: {"TIMESTAMP", "DATETIME(6)", "TIMESTAMP", "datetime2", "TIMESTAMP"},
	table.Instant:   {"TIMESTAMPTZ", "DATETIME(6)", "TIMESTAMP", "datetimeoffset", "TIMESTAMP WITH TIME ZONE"},
	table.Duration:  {"INTERVAL", "BIGINT", "INTEGER", "bigint", "NUMBER(19,0)"},
	table.JSON:      {"JSON", "JSON", "TEXT", "nvarchar(max)", "CLOB"},
	table.UUID:      {"UUID", "VARCHAR(36)", "TEXT", "uniqueidentifier", "VARCHAR2(36)"},
	table.XML:       {"XML", "LONGTEXT", "TEXT", "xml", "CLOB"},
	table.Geometry:  {"BYTEA", "GEOMETRY", "BLOB", "varbinary(max)", "BLOB"},
}

var placeInNewTypes = map[sqldb.Dialect]int{
	sqldb.PostgreSQL: 0, sqldb.MySQL: 1, sqldb.MariaDB: 1, sqldb.SQLite: 2, sqldb.SQLServer: 3, sqldb.Oracle: 4,
}

// exactSQLiteDigits is how many digits SQLite keeps of a number that is no integer.
const exactSQLiteDigits = 15

// usualTypes returns the types for a field without regard to its size.
func usualTypes(d sqldb.Dialect, f Field) nativeTypes {
	switch {
	case IsDocument(f.Kind), f.isStructured(), f.Kind == table.JSON && f.IsJSONText():
		return documentTypes
	case f.IsPoint:
		return pointTypes
	case f.Kind == table.Instant && !f.hasZonedText():
		return newTypes[table.Timestamp]
	case d == sqldb.PostgreSQL && (f.isInterval() || f.Kind == table.Time && f.TimesAsInterval):
		return newTypes[table.Duration]
	}

	if types, isKnown := newTypes[f.Kind]; isKnown {
		return types
	}
	return newTypes[table.String]
}

// NewType returns the type of a new column. keyColumns is the number of columns in the table's key.
func NewType(d sqldb.Dialect, f Field, keyColumns int) string {
	usual, scale := usualTypes(d, f)[placeInNewTypes[d]], max(f.Scale, 0)
	hasFixedBits := 0 < f.Length && f.Length <= 64 && !f.isBitVarying()

	switch {
	case f.HasScale && d.IsMySQL():
		return fmt.Sprintf("DECIMAL(65,%d)", min(scale, 30))
	case f.HasScale && d == sqldb.SQLServer:
		return fmt.Sprintf("decimal(38,%d)", min(scale, 38))
	case f.Kind == table.Decimal && d == sqldb.SQLite && (!f.HasScale || f.Precision > exactSQLiteDigits && !f.FitsDouble()):
		return "TEXT"

	case f.Kind == table.Bits && (d == sqldb.PostgreSQL || d.IsMySQL()) && hasFixedBits:
		return fmt.Sprintf("BIT(%d)", f.Length)
	case f.Kind == table.Array && d == sqldb.PostgreSQL:
		if element := NewField("", f.Schema.Elem()); element.Schema.Type().Primitive() {
			return NewType(d, element, 0) + "[]"
		}
	case f.IsKey:
		return keyType(d, usual, keyColumns)
	}
	return usual
}

// KeyCharacterSet ends the type of a string in a key of MySQL.
const KeyCharacterSet = "CHARACTER SET utf8mb4"

// keyType returns a type that can be in a key, in place of one that has no limit. Strings that differ in their case
// are different keys; in MySQL the caller adds the collation for that.
func keyType(d sqldb.Dialect, usual string, keyColumns int) string {
	switch {
	case usual == "LONGTEXT": // a key has at most 3,072 bytes, and a character four
		return fmt.Sprintf("VARCHAR(%d) %s", min(255, 766/keyColumns), KeyCharacterSet)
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
