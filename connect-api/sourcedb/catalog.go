package sourcedb

import (
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Version is a source table as it is from some place in the log on.
type Version struct {
	ID     TableID
	Number uint32 // stays when the table is renamed; 0: tables are told apart by their names

	// Table has the columns. It may be nil if there is a Problem.
	Table *Table

	Columns []ColumnVersion // one for each of Table
	Key     []string        // columns that tell the rows apart, and that the log has for each old row

	// IsRewritten says that rows may have changed since the last version, although the log has no changes for that.
	IsRewritten bool

	// IsGuessed says that the IDs of the columns were matched by their names, so that a rename looks like a drop.
	IsGuessed bool

	// Absent is for a table that keeps all columns which any of its rows has. It names those that the rows with a new column
	// lack, and that may therefore have been renamed.
	Absent []string

	// LaterIDs are the names that the table gets in the part of the log that is not read yet. LaterNames has those of its columns,
	// by their IDs. The rules may have been written after these renames, so they hide columns under these names too.
	LaterIDs   []TableID
	LaterNames map[string][]string

	// Problem says why the log lacks changes of the table, and Statement what a user can run about it. The table is paused
	// until it has a version without one.
	Problem, Statement string

	Note string // whatever else the source needs to make the next version; it is stored
}

// ColumnVersion identifies a column.
type ColumnVersion struct {
	ID           string // stays when the column is renamed, and is never given to another column of the table
	Name         string
	IsBackfilled bool // it is new, and older rows may have got a value other than null

	// Fill is the encoded field that all older rows got, if the column is backfilled and that is known exactly.
	Fill tablestream.Fill
}

// SizeEstimator is a cdc.Database that also knows about how many bytes its tables have. A target may size a new table by that.
type SizeEstimator interface {
	// EstimateSize is called in the place of cdc.Catalog.EstimateRows. A number that is not known is 0 or -1.
	EstimateSize(table TableID) (tablescan.Size, error)
}

// Omission is something that the rules match, but that a source does not send, such as a view or one column of a table. A
// table that a user can make replicable is no omission: it gets a [Version] with a Problem, which pauses it.
type Omission struct {
	Table  TableID
	Column string // empty: the whole table

	// Reason is a clause such as "pipelines copy no views". Omissions with the same reason share a message.
	Reason string
}

func (o Omission) String() string {
	return strings.TrimSuffix(o.Table.TableName().String()+"."+o.Column, ".")
}

// ForeignKey is one with which the database changes rows of a table, and does not log that. Either table may be one that is
// not captured.
type ForeignKey struct {
	Table, Parent          TableID
	Columns, ParentColumns []string

	OnDelete, OnUpdate Effect
	IgnoresCase        bool // it has a text whose collation may take different spellings to be equal
}

// Effect is what a foreign key does to the rows of a parent that is deleted or gets another key.
type Effect uint8

// The effects.
const (
	NoEffect Effect = iota
	ChangesRows
	DeletesRows
)

// PartitionChange says that some partitions of a table have other rows, for which the log has no changes.
type PartitionChange struct {
	// Bounds has at least the old and the new rows of the partitions. Its Column is an ID in the table's version, or empty
	// if the bounds are not known.
	Bounds tablestream.Scope
	Reason string // for users

	HasGap     bool // the log lacks inserts, updates or deletes, which a history would have kept
	IsOptional bool // a sink that skips the loads for a new epoch may ignore the change
}

// StructureReader is a cdc.Database that can describe the full schema of its tables. See cdc.Options.ReadsStructures.
type StructureReader interface {
	// ReadStructures returns the structure of each table as the catalog has it now, with the names that the source has. That of
	// a table which is gone, or locked for the moment, is nil. With an error, it may still return those of the other tables.
	ReadStructures(tables []TableRef) ([]*tablestream.Structure, error)

	// CatalogVersion returns a text that changes whenever a structure may have. It is empty if the source calls
	// cdc.Replicator.NoteAltered instead.
	CatalogVersion() (string, error)

	// ReadSequences returns the present values of the sequences of some tables, with the names that the source has.
	ReadSequences(tables []TableRef) ([]tablescan.Sequence, error)

	// ListOtherObjects returns what belongs to no table and is not replicated, such as routines. It is for plans.
	ListOtherObjects(tables []TableRef) ([]Omission, error)
}

// Inventory is what a plan says about a database besides the definitions of its tables.
type Inventory struct {
	Sizes      map[TableID]tablescan.Size // of the captured tables
	Uncaptured []TableID                  // the tables that the rules or the lists of tables leave out
	Changes    []tablescan.SourceChange   // that the task would make in the database
	Domain     table.Domain               // of the values in its tables
	Databases  []string                   // see [plans.SourcePlan]
}
