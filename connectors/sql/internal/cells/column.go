package cells

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Column is a column of a table, with the kind of its type. Any integer has the kind Int64, any float Float64, and a type without
// a kind of its own String.
type Column struct {
	sqldb.Column
	Kind table.Kind

	IsExactText   bool // its texts are only equal if their bytes are
	ReplacesNull  bool // the database may store the current time in place of a null
	IsPrepared    bool // a user has chosen its type in a replica, so a value that it would change is refused
	HasRawCells   bool // of such a column in a copy: nothing has parsed its texts, or cut its times to microseconds
	HasFullSchema bool // it belongs to a replica with the full schema
	IsEnum        bool // of PostgreSQL, in such a replica
	MoneyScale    int  // of PostgreSQL's money, which depends on lc_monetary

	Labels map[string]bool // of a prepared column whose type is an enum of PostgreSQL; otherwise nil

	JSON table.JSONLimits // that the values of a prepared column are checked against

	Zone *time.Location // that a user has chosen for its times; nil: that of the database

	// These are for MySQL's texts in a replica with the full schema.
	Collation string

	// These are only set in the columns of the rows that have originals, see [Encoder.ForOriginal].
	CellCharset string // the cells are the hexadecimal digits of a text in this character set
	IsLenient   bool   // a strict sql_mode would refuse the cells
}

// NewColumn returns a column with the kind of its type.
func NewColumn(d sqldb.Dialect, c sqldb.Column) *Column {
	return &Column{Column: c, Kind: kindOfColumn(d, c.Type)}
}

// Declare returns a column that has only a name and a type.
func Declare(d sqldb.Dialect, name, declaration string) *Column {
	c := sqldb.Column{Name: name, Declaration: declaration}
	c.Type, c.Size, c.Scale = sqldb.ParseType(declaration)
	return NewColumn(d, c)
}

// IsBinary reports whether the cells of the column are bytes, and not text.
func (c *Column) IsBinary(d sqldb.Dialect) bool {
	return c.Kind == table.Bytes || d.IsMySQL() && (c.Kind == table.Geometry || c.Type == "vector")
}

// HoldsText reports whether the column has a type for plain texts, which a collation compares.
func (c *Column) HoldsText() bool { return c.Kind == table.String && plainTextType.MatchString(c.Type) }

// element returns a column of arrays as if it held one of their elements.
func (c *Column) element(d sqldb.Dialect) *Column {
	element := *c
	element.Type = strings.TrimSuffix(c.Type, "[]")
	element.Kind = kindOfColumn(d, element.Type)
	return &element
}

// columnKinds has the kinds of the types of all dialects. kindOfColumn has the exceptions.
var columnKinds = func() map[string]table.Kind {
	kinds := map[string]table.Kind{}
	for k, types := range map[table.Kind]string{
		table.Bool:      "boolean,bool",
		table.Int64:     "tinyint,smallint,mediumint,int,integer,bigint,year",
		table.Float64:   "real,float,double,double precision,binary_float,binary_double",
		table.Decimal:   "decimal,numeric,number",
		table.Bytes:     "bytea,binary,varbinary,tinyblob,blob,mediumblob,longblob,image,raw",
		table.Bits:      "bit,bit varying",
		table.Date:      "date",
		table.Time:      "time,time without time zone",
		table.ZonedTime: "time with time zone",
		table.Timestamp: "timestamp,timestamp without time zone,datetime,datetime2,smalldatetime",
		table.Instant:   "timestamp with time zone,timestamp with local time zone,datetimeoffset",
		table.Duration:  "interval",
		table.JSON:      "json,jsonb",
		table.Geometry:  "point,geometry,geography,geomcollection,geometrycollection",
	} {
		for name := range strings.SplitSeq(types, ",") {
			kinds[name] = k
		}
	}
	return kinds
}()

// kindOfColumn returns what a column of a type holds.
func kindOfColumn(d sqldb.Dialect, typeName string) table.Kind {
	typeName = strings.TrimSuffix(typeName, " unsigned")
	isShape := strings.HasSuffix(typeName, "linestring") || strings.HasSuffix(typeName, "polygon")
	usual, isKnown := columnKinds[typeName[strings.LastIndexByte(typeName, '.')+1:]] // PostGIS may be in another schema

	switch {
	case strings.HasSuffix(typeName, "[]"):
		return table.Array
	case d.IsMySQL() && typeName == "timestamp":
		return table.Instant
	case d.IsMySQL() && (isShape || typeName == "multipoint"):
		return table.Geometry
	case d == sqldb.SQLServer && typeName == "bit":
		return table.Bool
	case d == sqldb.Oracle && typeName == "date":
		return table.Timestamp
	case d == sqldb.SQLite && !isKnown:
		return kindOfSQLiteType(typeName)
	case !isKnown:
		return table.String
	}
	return usual
}

// StoredKey returns the argument for a key as MySQL has stored it. It would not find the row otherwise.
func StoredKey(d sqldb.Dialect, c *Column, arg any) any {
	switch key := arg.(type) {
	case []byte:
		if c.Type == "binary" && len(key) < c.Size {
			return slices.Concat(key, make([]byte, c.Size-len(key)))
		}
	case float64:
		if floatBits(d, c) == 32 && math.Abs(key) <= math.MaxFloat32 {
			return float64(float32(key))
		}
	}
	return arg
}

// Argument returns a cell for a driver. Numbers are no strings there, since MySQL would compare those as doubles.
func Argument(d sqldb.Dialect, c *Column, cell []byte, isNull bool) any {
	switch {
	case isNull && c.IsBinary(d) && d == sqldb.SQLServer: // its nulls have types
		return []byte(nil)
	case isNull:
		return nil
	case c.isUntyped(d):
		return Argument(d, typedColumns[table.Kind(cell[0])], cell[1:], false)
	case c.IsBinary(d) && len(cell) == 0: // nil would be null
		return []byte{}
	case c.IsBinary(d):
		return cell
	case c.bindsNumbers(d):
		if whole, err := wholeNumber(cell); err == nil {
			if n, err := strconv.ParseInt(string(whole), 10, 64); err == nil {
				return n
			}
		}
		fallthrough
	case c.Kind == table.Float64:
		if f, err := strconv.ParseFloat(string(cell), 64); err == nil && !math.IsNaN(f) { // SQLite would make null of NaN
			return f
		}
	case c.Kind == table.Int64 || c.Kind == table.Bits:
		if n, err := strconv.ParseInt(string(cell), 10, 64); err == nil {
			return n
		}
		if n, err := strconv.ParseUint(string(cell), 10, 64); err == nil && d.IsMySQL() {
			return n
		}
	}
	return string(cell)
}
