package iceberg

import (
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/changeevent"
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

	// These are for a row that iceberg.tables.write-mode=auto appends; see auto.go.
	keyedOperation operation // what it asks of a table with id columns
	signOfChange   string

	origin   connectapi.Origin
	time     int64 // of the record, in milliseconds
	isRouted bool  // a transform has given it another topic
}

// recordForm is what the schemas of a record say about it.
type recordForm struct {
	key, value *connectapi.Schema

	envelope    *changeevent.Envelope // nil: the value is a row
	sign        string                // that ExtractNewRecordState has made the row; empty: there is none
	isFlattened bool                  // there is a sign, and the key identifies the row
	deleteMark  string                // the field that tells a delete; empty: there is none
}

func (r *eventReader) formOf(key, value *connectapi.Schema) recordForm {
	form := recordForm{key: key, value: value}

	if form.envelope = changeevent.EnvelopeOf(value); form.envelope != nil {
		return form
	}

	form.sign = r.signOfFlattening(key, value)
	form.isFlattened = form.sign != "" && identifiesRow(key, value)
	form.deleteMark = r.deleteMarkOf(value)
	return form
}

// eventReader finds out what records ask for.
type eventReader struct {
	mode     string
	cdcField []string
	last     recordForm

	lastTable string // of the source; it is kept so that a record needs no allocation
	name      []byte

	unwraps, unwrapsAll bool     // a transform unwraps some records, or all
	possibleMarks       []string // see deletemark.go
}

// read returns the event of a record with this key and value, which have schemas.
func (r *eventReader) read(record *connectapi.Record, key, value connectapi.Value) (event, error) {
	e := event{key: key, row: value, origin: record.Original}
	e.time, e.isRouted = record.Time.UnixMilli(), record.Topic != record.Original.Topic
	switch {
	case record.Value.IsNull() && r.mode == appendMode:
		return e, nil
	case record.Value.IsNull():
		e.operation = deleteRow
		return e, nil
	case value.IsNull():
		return e, errors.New("the value is JSON's null, so it has no columns")
	case value.Schema().Type() != connectapi.TypeStruct:
		return e, fmt.Errorf("the value is of the type %s, but a row needs fields. "+
			"Check value.converter, or give the value a name with the transform HoistField", value.Schema().Type())
	}

	if r.last.key != key.Schema() || r.last.value != value.Schema() {
		r.last = r.formOf(key.Schema(), value.Schema())
	}
	e.hasSchema, e.unavailable = record.Value.Schema() != nil, changeevent.Unavailable(record.Headers, record.Value.Schema())
	e.isWholeSchema = e.hasSchema && (r.last.envelope != nil || r.last.isFlattened)
	e.marksDeletes = r.last.envelope != nil || r.last.deleteMark == deletedField

	var err error
	switch {
	case r.mode == appendMode:
		e.operation, e.isWholeSchema, e.signOfChange = appendRow, false, r.last.sign
	case r.mode == autoMode && r.last.envelope == nil && !r.last.isFlattened:
		e.operation, e.signOfChange = appendRow, r.signOfChange(record)
		e.keyedOperation, err = r.operationOfRow(value)
	case r.last.envelope != nil && r.cdcField == nil:
		e.envelope = value
		err = r.readEnvelope(&e, r.last.envelope)
	default:
		e.operation, err = r.operationOfRow(value)
	}
	return e, err
}

func (r *eventReader) operationOfRow(value connectapi.Value) (operation, error) {
	var isDelete bool
	if r.cdcField != nil {
		op, err := textAt(value, r.cdcField)
		if err != nil {
			return nothing, fmt.Errorf("reading iceberg.tables.cdc-field: %w", err)
		}
		isDelete = strings.EqualFold(op, "d") || strings.EqualFold(op, "delete") || strings.EqualFold(op, "deleted")
	} else if r.last.deleteMark != "" {
		mark, err := textAt(value, []string{r.last.deleteMark})
		if err != nil {
			return nothing, err
		}
		isDelete = mark == "true" || mark == "d"
	}

	if isDelete {
		return deleteRow, nil
	}
	return upsertRow, nil
}

func (r *eventReader) readEnvelope(e *event, fields *changeevent.Envelope) error {
	change, err := fields.Read(e.envelope)
	if err != nil {
		return err
	}

	if r.name = appendSourceTable(r.name[:0], change.Source); string(r.name) != r.lastTable {
		r.lastTable = string(r.name)
	}
	e.sourceTable = r.lastTable

	switch string(change.Op) {
	case "c", "r":
		e.operation, e.row, e.isInsert = upsertRow, change.After, true
		e.isRead = string(change.Op) == "r"
	case "u":
		e.operation, e.row, e.before = upsertRow, change.After, change.Before
	case "d":
		e.operation, e.row = deleteRow, change.Before
	case "t":
		e.operation = truncateTable
	case "m": // a message in PostgreSQL's log
	default:
		return fmt.Errorf("the change event has the unknown operation %.20q", change.Op)
	}

	if e.operation == upsertRow && !isPresentStruct(e.row) {
		return errors.New("the change event has no row in its field after")
	}
	return nil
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

// recordError is an error for which one record is to blame. The others can go on.
type recordError struct{ error }

func (e recordError) Unwrap() error { return e.error }

// blame marks an error as that of a record. It returns nil for nil.
func blame(err error) error {
	if err == nil {
		return nil
	}
	return recordError{err}
}
