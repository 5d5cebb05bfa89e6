package rowops

import connectapi "github.com/penstockio/penstock/connect-api"

// Operation is what a record asks of a table.
type Operation int

// The operations.
const (
	Nothing Operation = iota
	AppendRow
	UpsertRow
	DeleteRow
	TruncateTable
)

// Event is a record, as a table sees it. It refers to the memory of the batch.
type Event struct {
	Operation Operation
	Row       connectapi.Value // a struct; null for a tombstone
	Key       connectapi.Value
	Before    connectapi.Value // the row before an update, if the record has it
	Envelope  connectapi.Value // null if the record has none

	Unavailable []string // the fields of the row that the source has left out, as far as a header tells
	SourceTable string   // that the envelope names

	IsInsert      bool // the row is known to be new, so a table without a key can take it
	IsRead        bool // the row is from a snapshot
	HasSchema     bool // the types of the row were not inferred from JSON
	IsWholeSchema bool // the schema has all columns of the source's table
	MarksDeletes  bool // a delete is a record like this one, so the tombstone after it is not needed
	IsFlattened   bool // ExtractNewRecordState has made the row, and the key identifies it

	KeyedOperation Operation // what a row that iceberg.tables.write-mode=auto appends asks of a table with id columns
	SignOfChange   string    // see table.Change.Sign

	Origin   connectapi.Origin
	Time     int64 // of the record, in milliseconds
	IsRouted bool  // a transform has given it another topic
}

// LacksBefore reports whether an event is an update in an envelope that does not say what the row was before. PostgreSQL sends
// such events, unless the table has REPLICA IDENTITY FULL.
func (e *Event) LacksBefore() bool {
	return e.Operation == UpsertRow && !e.IsInsert && !e.Envelope.IsNull() && !IsPresentStruct(e.Before)
}

// CanCreateTable reports whether an event says which columns its table needs.
func (e *Event) CanCreateTable() bool {
	isWholeDelete := e.Operation == DeleteRow && e.IsWholeSchema && !e.Row.IsNull()
	return e.Operation == UpsertRow || e.Operation == AppendRow || isWholeDelete
}
