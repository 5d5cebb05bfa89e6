package sourcedb

import (
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// TableID names a table. Its namespace is a database in MySQL and a schema in PostgreSQL.
type TableID struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// String returns namespace.name, which is what the patterns of a configuration are matched against.
func (id TableID) String() string {
	return id.Namespace + "." + id.Name
}

// TableName returns the ID in the form that a table stream has.
func (id TableID) TableName() tablestream.Name {
	return tablestream.Name{Namespace: id.Namespace, Table: id.Name}
}

// IDOf is the reverse of [TableID.TableName].
func IDOf(name tablestream.Name) TableID { return TableID{Namespace: name.Namespace, Name: name.Table} }

// TableRef names a table. Its number is that of its [Version].
type TableRef struct {
	ID     TableID
	Number uint32
}

// Table describes the rows for one definition of a table, or the documents that have the same fields. A source gets it from
// cdc.Settings.NewTable. It must not be changed, so it is safe for concurrent use.
type Table struct {
	ID       TableID
	KeyNames []string // the columns in the keys of events

	// Columns are the indexes of the table's columns that a [Row] has, in ascending order. Described has an element for each.
	Columns   []int
	Described []Column

	SourceSchema *connectapi.Schema // of [Change.Source]

	// Encoder belongs to package cdc, which makes the table's change events with it.
	Encoder any
}

// HasKey reports whether the table's events have keys.
func (t *Table) HasKey() bool { return len(t.KeyNames) > 0 }

// Column describes a selected column.
type Column struct {
	Name     string
	Schema   *connectapi.Schema
	TypeName string // in the database, such as INT UNSIGNED
	Length   int    // negative: none
	Scale    int    // negative: none
	Comment  string
	IsText   bool // its type is one of characters, so it can be masked

	// These are only for table streams, whose columns have the same fields.
	Dimensions     int
	IsPoint        bool
	NeedsOriginals bool
	Inputs         []string
}

// SourceColumnPrefix begins the names of the parameters with which a schema describes its column in the database.
const SourceColumnPrefix = "__debezium.source.column."

// AddSourceType adds the type that the column has in the database to a schema, and returns that schema.
func (c *Column) AddSourceType(schema *connectapi.Builder) *connectapi.Builder {
	schema.Parameter(SourceColumnPrefix+"type", c.TypeName)
	if c.Length >= 0 {
		schema.Parameter(SourceColumnPrefix+"length", strconv.Itoa(c.Length))
	}
	if c.Scale >= 0 {
		schema.Parameter(SourceColumnPrefix+"scale", strconv.Itoa(c.Scale))
	}
	return schema
}
