package tabletarget

import (
	"context"
	"encoding/json"

	"github.com/penstockio/penstock/connect-api/table"
)

// Target is a system that keeps copies of tables.
type Target interface {
	// Exists reports whether the system has a table, whoever has created it.
	Exists(ctx context.Context, name string) (bool, error)

	// Create creates an empty table, which does not exist.
	Create(ctx context.Context, t Table) error

	// Drop removes a table with its rows, and leaves its state. It is no error if the table does not exist.
	Drop(ctx context.Context, name string) error

	// Put stores rows with different keys. Each replaces the whole row that has its key, if there is one. Put may change the rows.
	Put(ctx context.Context, t Table, rows []Row) error

	// Delete removes the rows with some keys. It is no error if they do not exist.
	Delete(ctx context.Context, t Table, keys []string) error

	// State returns the bytes that SetState has last stored for a name, or nil. The table need not exist.
	State(ctx context.Context, name string) ([]byte, error)

	// SetState atomically replaces the state for a name. A state is text, with some hundred bytes for each column.
	SetState(ctx context.Context, name string, state []byte) error

	Close() error
}

// Swapper is a [Target] whose readers keep the old rows of a table until its resync is complete. The engine also
// truncates a table by a swap, so that the table keeps whatever Swap carries over.
type Swapper interface {
	// Swap atomically gives the table with a name the columns and the rows of a staging table. Both exist. The engine then drops the
	// staging table, so Swap may rename it or exchange the two.
	Swap(ctx context.Context, staging Table, name string) error
}

// Truncater is a [Target] that can empty a table in place. The engine then neither swaps nor drops a table to truncate it.
type Truncater interface {
	// Truncate removes all rows of a table, which exists.
	Truncate(ctx context.Context, t Table) error
}

// Alterer is a [Target] that can follow some schema changes without a resync.
type Alterer interface {
	// Alter changes the columns of a table to those of t. It may be repeated after a crash. If it returns [errors.ErrUnsupported],
	// it must have changed nothing, and the table is resynced.
	Alter(ctx context.Context, t Table, change Alteration) error
}

// Alteration lists the columns that change. No name occurs in it twice.
type Alteration struct {
	Added   []Column          // they are null in all rows
	Renamed map[string]string // the new names by the old ones
	Dropped []string
}

// Reader is a [Target] whose rows can be read. The engine ignores the fields that are no columns.
type Reader interface {
	// Get returns the rows with some keys, by their keys. It leaves out those that do not exist.
	Get(ctx context.Context, t Table, keys []string) (map[string]Fields, error)

	// Scan calls emit for each row, in any order, and returns its first error. emit keeps the row, and may call Put for another table.
	Scan(ctx context.Context, t Table, emit func(Fields) error) error
}

// Table describes a table in the target.
type Table struct {
	// Name has only lower-case ASCII letters, digits and underscores. The only names that begin with penstock_ are those of staging
	// tables, which begin with penstock_new_ or penstock_tmp_. So a target can keep its states in a table such as
	// penstock_state.
	Name string

	Columns []Column
	Key     []string // the names of the columns that identify a row; never empty

	// FormerName is only set in Create, for a table that is being renamed. The table with that name still exists, so
	// that Create can copy the settings that users have given it.
	FormerName string
}

// Column is a column of a [Table]. It allows null unless it is part of the key.
type Column struct {
	Name string
	Type *table.Type
}

// Row is a whole row.
type Row struct {
	// Key is the same text for two rows of a table exactly if they have the same key. It may be empty, and may have any length and
	// any characters. It is the value of a single column, as in 42. Several are joined by commas, with backslashes as escapes.
	Key string

	Fields Fields
}

// Fields has the values of a row as JSON, by the names of their columns. A null has no entry.
type Fields map[string]json.RawMessage

// Traits say what suits a target. All are optional.
type Traits struct {
	MaxNameBytes int // of tables and columns, at least 40; 0: 128
	BatchRows    int // bounds the rows or keys in one call; 0: 10,000
	Concurrency  int // the number of tables that a task writes at once; 0: 8

	// ColumnName returns a name that the system allows for a column. The engine resolves collisions, also those that differ only
	// in case. nil: all names are allowed.
	ColumnName func(source string) string

	// Limits name the values that the system can't hold. The engine replaces those, and warns the user.
	Limits table.Limits

	// ReadsUnchanged is for a [Reader]. The engine then takes the unchanged TOAST values of an update from the target.
	// Otherwise the source fetches them, with one query for each such update.
	ReadsUnchanged bool

	DecimalsAsText bool // decimals are JSON strings, for a system that would round numbers
	EmbedsJSON     bool // the values of JSON columns are written as they are, and not as strings

	// Details name what the system keeps of numbers and of embedded JSON, such as the order of members. Only those are compared.
	Details table.Details
}

// Reject marks the error for a row or a table that the system will never take, so that another attempt is useless.
func Reject(err error) error { return table.Reject(err) }
