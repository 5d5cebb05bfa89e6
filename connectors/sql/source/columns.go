package source

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// otherType is the type of PostgreSQL's columns that Confluent's connector leaves out. They become optional strings, so
// that a schema stays compatible with the one without them.
const otherType = "other"

// kind says how the values of a column are read.
type kind uint8

const (
	text kind = iota
	integer8
	integer16
	integer32
	integer64
	boolean
	float32Kind
	float64Kind
	numeric // follows numeric.mapping
	decimal
	binary
	hexBinary // as PostgreSQL prints it
	mySQLBits
	guid // the bytes of SQL Server's uniqueidentifier
	year
	date
	localTime
	zonedTime
	localTimestamp
	zonedTimestamp
)

func (k kind) isInteger() bool { return integer8 <= k && k <= integer64 }

// kinds has the names of types in all dialects. Those that are missing are text.
var kinds = map[string]kind{
	"tinyint": integer8, "unsigned tinyint": integer16, "smallint": integer16, "unsigned smallint": integer32,
	"mediumint": integer32, "unsigned mediumint": integer64, "int": integer32, "integer": integer32,
	"unsigned int": integer64, "bigint": integer64, "unsigned bigint": integer64,
	"boolean": boolean, "bool": boolean,
	"real": float32Kind, "float": float64Kind, "double": float64Kind, "double precision": float64Kind,
	"numeric": numeric, "number": numeric, "decimal": decimal,
	"binary": binary, "varbinary": binary, "tinyblob": binary, "blob": binary, "mediumblob": binary, "longblob": binary,
	"geometry": binary, "vector": binary, "image": binary, "raw": binary, "bytea": hexBinary,
	"year": year, "date": date, "time": localTime, "time with time zone": zonedTime,
	"datetime": localTimestamp, "datetime2": localTimestamp, "smalldatetime": localTimestamp,
	"timestamp":                localTimestamp,
	"timestamp with time zone": zonedTimestamp, "datetimeoffset": zonedTimestamp,
}

// dialectKinds has the types that differ from those in kinds. Oracle's also have the names that go-ora gives them.
var dialectKinds = map[sqldb.Dialect]map[string]kind{
	sqldb.MySQL:   {"float": float32Kind, "bit": mySQLBits, "timestamp": zonedTimestamp},
	sqldb.MariaDB: {"float": float32Kind, "bit": mySQLBits, "timestamp": zonedTimestamp},
	sqldb.SQLite:  {"real": float64Kind},
	sqldb.SQLServer: {
		"tinyint": integer16, "bit": boolean, "uniqueidentifier": guid, "timestamp": binary,
		"money": decimal, "smallmoney": decimal,
	},
	sqldb.Oracle: {
		"date": localTimestamp, "timestampdty": localTimestamp, "timestamptz_dty": zonedTimestamp,
		"timestampltz_dty": zonedTimestamp, "ibfloat": float32Kind, "ibdouble": float64Kind,
		"longraw": binary, "ocibloblocator": binary,
	},
}

func kindOf(d sqldb.Dialect, c sqldb.Column) kind {
	if k, ok := dialectKinds[d][c.Type]; ok {
		return k
	}

	switch {
	case d == sqldb.SQLite && strings.Contains(c.Type, "int"): // whatever the type says, it has 64 bits
		return integer64
	case d == sqldb.SQLite && c.Type == "bytea":
		return binary
	case d == sqldb.PostgreSQL && c.Type == "bit" && c.Size == 1:
		return boolean
	}
	return kinds[c.Type]
}

// described returns the column of a result with what only the catalog knows about it. The table is nil for a query.
func described(c sqldb.Column, table *sqldb.Table, d sqldb.Dialect) sqldb.Column {
	if table == nil || table.Column(c.Name) == nil {
		return c
	}
	known := table.Column(c.Name)

	c.Declaration, c.IsAutoIncrement = known.Declaration, known.IsAutoIncrement
	if !d.IsMySQL() { // whose results say it
		c.IsNullable = known.IsNullable || c.Type == otherType || strings.HasSuffix(known.Type, "[]")
	}
	if d != sqldb.PostgreSQL && known.Size >= 0 && (c.Type != "decimal" || c.Scale == known.Scale) {
		c.Size = known.Size
	}
	if d == sqldb.SQLServer && known.Type == "numeric" {
		c.Type = known.Type
	}
	return c
}

// layout turns the rows of a result into records.
type layout struct {
	route     *connectapi.Route
	fields    []field
	keyFields []int

	settings      *cdc.Settings
	onReplacement func(*field, *replacement) // called at the first of a kind that is accepted; may be nil
}

type field struct {
	name       string
	isOptional bool
	accepted   *replacement // the last one
	encoder
}

// encoder makes the values of a column from their text.
type encoder struct {
	schema *connectapi.Schema
	append func(dst, text []byte) ([]byte, error)
}

// newLayout returns the layout for the columns of a table, or of the query if the name is empty.
func newLayout(cfg Config, db *sqldb.DB, name string, table *sqldb.Table, columns []sqldb.Column) (*layout, error) {
	l, value := &layout{settings: cfg.lossSettings()}, connectapi.NewStruct(name)
	for _, c := range columns {
		c = described(c, table, db.Dialect)
		f := field{name: c.Name, isOptional: c.IsNullable, encoder: newEncoder(cfg, db, c)}
		if f.isOptional {
			f.schema = f.schema.AsOptional()
		}
		l.fields = append(l.fields, f)
		value.Field(f.name, f.schema)
	}
	valueSchema, err := value.Build()
	if err != nil {
		return nil, connectapi.ConfigError(cfg.queryKey(), fmt.Errorf("give each column a name of its own: %w", err))
	}

	keySchema, err := l.findKey(cfg, name, table)
	if err != nil {
		return nil, connectapi.ConfigError("key.columns", err)
	}
	l.route = connectapi.NewRoute(cfg.topicOf(name), keySchema, valueSchema)
	return l, nil
}

// findKey sets the fields of the key, and returns its schema. That is nil if records have no key.
func (l *layout) findKey(cfg Config, name string, table *sqldb.Table) (*connectapi.Schema, error) {
	names := cfg.KeyColumns
	switch strings.ToLower(strings.Join(names, ",")) {
	case "", "none":
		return nil, nil
	case "primary":
		if table == nil || len(table.Key) == 0 {
			return nil, errors.New("there is no primary key; list the columns of the key")
		}
		names = table.Key
	}

	key := connectapi.NewStruct(cmp.Or(name, "query") + "_key")
	for _, name := range names {
		i := slices.IndexFunc(l.fields, func(f field) bool { return f.name == name })
		if i < 0 {
			i = slices.IndexFunc(l.fields, func(f field) bool { return strings.EqualFold(f.name, name) })
		}
		if i < 0 {
			return nil, fmt.Errorf("there is no column %s", name)
		}
		l.keyFields = append(l.keyFields, i)
		key.Field(l.fields[i].name, l.fields[i].schema)
	}
	return key.Build()
}

// encode appends the key and the value of a row.
func (l *layout) encode(key, value []byte, row [][]byte) (_, _ []byte, err error) {
	for i := range l.fields {
		f := &l.fields[i]
		if value, err = f.encode(value, row[i]); err == nil {
			continue
		}
		if err := l.checkReplacement(f, err); err != nil {
			return nil, nil, fmt.Errorf("column %s: %w", f.name, err)
		}
	}
	for _, i := range l.keyFields {
		key, _ = l.fields[i].encode(key, row[i]) // it has worked for the value
	}
	return key, value, nil
}

func (f *field) encode(dst, text []byte) ([]byte, error) {
	if text == nil && !f.isOptional {
		return nil, errors.New("it is null, although the database declares it NOT NULL")
	}
	if text == nil {
		return connectapi.AppendNull(dst), nil
	}

	start := len(dst)
	if f.isOptional {
		dst = connectapi.AppendNotNull(dst)
	}
	dst, err := f.append(dst, text)
	if err != nil && f.isOptional && errors.Is(err, errZeroDate) {
		return connectapi.AppendNull(dst[:start]), err
	}
	return dst, err
}
