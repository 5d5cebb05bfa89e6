package rowops

import (
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/shards"
)

// The values of iceberg.tables.write-mode.
const (
	AutoMode   = "auto"
	AppendMode = "append"
	UpsertMode = "upsert"
)

// Reader finds out what changes ask of tables.
type Reader struct {
	mode     string
	cdcField []string

	lastTable string // of the source; it is kept so that a record needs no allocation
	name      []byte

	HasDeleteRecords bool // see Event.MarksDeletes; it is that of the last record that was no tombstone
}

// NewReader returns a reader for a write mode. cdcField is the path of iceberg.tables.cdc-field, or empty.
func NewReader(mode, cdcField string) *Reader {
	r := &Reader{mode: mode}
	if cdcField != "" {
		r.cdcField = strings.Split(cdcField, ".")
	}
	return r
}

var operations = [...]Operation{
	table.Insert: UpsertRow, table.Read: UpsertRow, table.Update: UpsertRow, table.Delete: DeleteRow, table.Truncate: TruncateTable,
}

// Read returns the event of a change.
func (r *Reader) Read(c *table.Change) (e Event, err error) {
	record := c.Record
	e = Event{
		Key:      c.Key,
		Row:      c.Row,
		Origin:   record.Original,
		Time:     record.Time.UnixMilli(),
		IsRouted: record.Topic != record.Original.Topic,
	}

	switch {
	case c.Form == table.Tombstone && r.mode == AppendMode:
		return e, nil
	case c.Form == table.Tombstone:
		e.Operation = DeleteRow
		return e, nil
	case c.Form == table.Envelope:
	case c.Row.IsNull():
		return e, errors.New("the value is JSON's null, so it has no columns")
	case c.Row.Schema().Type() != connectapi.TypeStruct:
		return e, fmt.Errorf("the value is of the type %s, but a row needs fields. "+
			"Check value.converter, or give the value a name with the transform HoistField", c.Row.Schema().Type())
	}

	e.HasSchema, e.Unavailable, e.SignOfChange, e.IsFlattened = !c.IsInferred, c.Unavailable, c.Sign, c.Form == table.Flattened
	e.IsWholeSchema = e.HasSchema && c.Form != table.Plain && r.mode != AppendMode
	e.MarksDeletes = c.Form == table.Envelope || c.DeleteMark == "__deleted"
	r.HasDeleteRecords = e.MarksDeletes

	switch {
	case r.mode == AppendMode:
		e.Operation = AppendRow
	case r.mode == AutoMode && c.Form == table.Plain:
		e.Operation = AppendRow
		e.KeyedOperation, err = r.operationOfRow(c)
	case !c.Envelope.IsNull():
		if r.name = shards.AppendName(r.name[:0], c.Source); string(r.name) != r.lastTable {
			r.lastTable = string(r.name)
		}
		e.Operation, e.Envelope, e.Before, e.SourceTable = operations[c.Op], c.Envelope, c.Before, r.lastTable
		e.IsInsert, e.IsRead = c.Op == table.Insert || c.Op == table.Read, c.Op == table.Read
		if c.Op != table.Update {
			e.Before = connectapi.Value{}
		}
	default:
		e.Operation, err = r.operationOfRow(c)
	}
	return e, err
}

func (r *Reader) operationOfRow(c *table.Change) (Operation, error) {
	isDelete := c.IsMarkedDeleted
	if r.cdcField != nil {
		op, err := TextAt(c.Row, r.cdcField)
		if err != nil {
			return Nothing, fmt.Errorf("reading iceberg.tables.cdc-field: %w", err)
		}
		isDelete = strings.EqualFold(op, "d") || strings.EqualFold(op, "delete") || strings.EqualFold(op, "deleted")
	}

	if isDelete {
		return DeleteRow, nil
	}
	return UpsertRow, nil
}
