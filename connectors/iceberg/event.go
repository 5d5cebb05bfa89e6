package iceberg

import (
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/shards"
)

// operation is what a record asks of a table.
type operation int

const (
	nothing operation = iota
	appendRow
	upsertRow
	deleteRow
	truncateTable
)

// event is a record, as a table sees it. It refers to the memory of the batch.
type event struct {
	operation operation
	row       connectapi.Value // a struct; null for a tombstone
	key       connectapi.Value
	before    connectapi.Value // the row before an update, if the record has it
	envelope  connectapi.Value // null if the record has none

	unavailable []string // the fields of the row that the source has left out, as far as a header tells
	sourceTable string   // that the envelope names; see merged.go

	isInsert      bool // the row is known to be new, so a table without a key can take it
	isRead        bool // the row is from a snapshot
	hasSchema     bool // the types of the row were not inferred from JSON
	isWholeSchema bool // the schema has all columns of the source's table
	marksDeletes  bool // a delete is a record like this one, so the tombstone after it is not needed
	isFlattened   bool // ExtractNewRecordState has made the row, and the key identifies it

	keyedOperation operation // what a row that iceberg.tables.write-mode=auto appends asks of a table with id columns
	signOfChange   string    // see table.Change.Sign

	origin   connectapi.Origin
	time     int64 // of the record, in milliseconds
	isRouted bool  // a transform has given it another topic
}

// eventReader finds out what changes ask of tables.
type eventReader struct {
	mode     string
	cdcField []string

	lastTable string // of the source; it is kept so that a record needs no allocation
	name      []byte

	hasDeleteRecords bool // see event.marksDeletes; it is that of the last record that was no tombstone
}

var operations = [...]operation{
	table.Insert: upsertRow, table.Read: upsertRow, table.Update: upsertRow, table.Delete: deleteRow, table.Truncate: truncateTable,
}

// read returns the event of a change.
func (r *eventReader) read(c *table.Change) (e event, err error) {
	record := c.Record
	e = event{key: c.Key, row: c.Row, origin: record.Original, time: record.Time.UnixMilli(), isRouted: record.Topic != record.Original.Topic}
	switch {
	case c.Form == table.Tombstone && r.mode == appendMode:
		return e, nil
	case c.Form == table.Tombstone:
		e.operation = deleteRow
		return e, nil
	case c.Form == table.Envelope:
	case c.Row.IsNull():
		return e, errors.New("the value is JSON's null, so it has no columns")
	case c.Row.Schema().Type() != connectapi.TypeStruct:
		return e, fmt.Errorf("the value is of the type %s, but a row needs fields. "+
			"Check value.converter, or give the value a name with the transform HoistField", c.Row.Schema().Type())
	}

	e.hasSchema, e.unavailable, e.signOfChange, e.isFlattened = !c.IsInferred, c.Unavailable, c.Sign, c.Form == table.Flattened
	e.isWholeSchema = e.hasSchema && c.Form != table.Plain && r.mode != appendMode
	e.marksDeletes = c.Form == table.Envelope || c.DeleteMark == "__deleted"
	r.hasDeleteRecords = e.marksDeletes

	switch {
	case r.mode == appendMode:
		e.operation = appendRow
	case r.mode == autoMode && c.Form == table.Plain:
		e.operation = appendRow
		e.keyedOperation, err = r.operationOfRow(c)
	case !c.Envelope.IsNull():
		if r.name = shards.AppendName(r.name[:0], c.Source); string(r.name) != r.lastTable {
			r.lastTable = string(r.name)
		}
		e.operation, e.envelope, e.before, e.sourceTable = operations[c.Op], c.Envelope, c.Before, r.lastTable
		e.isInsert, e.isRead = c.Op == table.Insert || c.Op == table.Read, c.Op == table.Read
		if c.Op != table.Update {
			e.before = connectapi.Value{}
		}
	default:
		e.operation, err = r.operationOfRow(c)
	}
	return e, err
}

func (r *eventReader) operationOfRow(c *table.Change) (operation, error) {
	isDelete := c.IsMarkedDeleted
	if r.cdcField != nil {
		op, err := textAt(c.Row, r.cdcField)
		if err != nil {
			return nothing, fmt.Errorf("reading iceberg.tables.cdc-field: %w", err)
		}
		isDelete = strings.EqualFold(op, "d") || strings.EqualFold(op, "delete") || strings.EqualFold(op, "deleted")
	}

	if isDelete {
		return deleteRow, nil
	}
	return upsertRow, nil
}

func isPresentStruct(v connectapi.Value) bool {
	return !v.IsNull() && v.Schema().Type() == connectapi.TypeStruct
}

// lacksBefore reports whether an event is an update in an envelope that does not say what the row was before. PostgreSQL sends
// such events, unless the table has REPLICA IDENTITY FULL.
func (e *event) lacksBefore() bool {
	return e.operation == upsertRow && !e.isInsert && !e.envelope.IsNull() && !isPresentStruct(e.before)
}

// canCreateTable reports whether an event says which columns its table needs.
func (e *event) canCreateTable() bool {
	isWholeDelete := e.operation == deleteRow && e.isWholeSchema && !e.row.IsNull()
	return e.operation == upsertRow || e.operation == appendRow || isWholeDelete
}

func (e *event) partition() connectapi.TopicPartition {
	return connectapi.TopicPartition{Topic: e.origin.Topic, Partition: e.origin.Partition}
}
