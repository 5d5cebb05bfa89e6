package convert

import (
	"encoding/json"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// tableRecord is how a record of a table stream is shown.
type tableRecord struct {
	Kind       streamformat.Kind `json:"kind"`
	Table      string            `json:"table"`
	Time       time.Time         `json:"time,omitzero"`
	Barrier    int64             `json:"barrier,omitempty"`
	Generation int64             `json:"generation,omitempty"`
	Targets    []string          `json:"targets,omitempty"`
	Reason     string            `json:"reason,omitempty"`
	MovedTo    string            `json:"moved_to,omitempty"`

	Columns []string `json:"columns,omitempty"` // of a record without rows
	Key     []string `json:"key,omitempty"`

	Rows        []tableRow `json:"rows,omitempty"`
	OmittedRows int        `json:"omitted_rows,omitempty"`
}

type tableRow struct {
	Op          string          `json:"op"`
	Row         json.RawMessage `json:"row"` // of a delete only the key, if the table has one
	Unavailable []string        `json:"unavailable,omitempty"`
}

var opNames = map[streamformat.Op]string{
	streamformat.Read: "read", streamformat.Insert: "insert", streamformat.Update: "update", streamformat.Delete: "delete",
}

// tableStreamJSON returns a record of a table stream with as many rows as fit into about maxSize bytes, or nil if it can't be read.
func tableStreamJSON(data []byte, maxSize int) json.RawMessage {
	record, err := streamformat.Decode(data, nil)
	if err != nil {
		return nil
	}
	d := record.Definition
	shown := tableRecord{
		Kind:       record.Kind,
		Table:      d.Name.String(),
		Barrier:    record.Barrier,
		Generation: record.Generation,
		Targets:    record.Targets,
		Reason:     record.Reason,
		MovedTo:    record.MovedTo,
	}
	if record.Millis != 0 {
		shown.Time = record.Time().UTC()
	}

	if record.Kind != streamformat.Changes && record.Kind != streamformat.Block {
		for _, column := range d.Columns {
			shown.Columns = append(shown.Columns, column.Name)
		}
		shown.Key = columnNames(d, d.Key)
	} else if !shown.addRows(record, maxSize) {
		return nil
	}

	text, err := json.Marshal(shown)
	if err != nil {
		return nil
	}
	return text
}

func (t *tableRecord) addRows(record *streamformat.Record, room int) (ok bool) {
	const rowOverhead = 30
	d, format := record.Definition, jsonvalue.Format{NumericDecimals: true}.Limited(room)

	for change, err := range record.All() {
		if err != nil {
			return false
		}
		if room < 0 {
			t.OmittedRows++
			continue
		}

		schema := d.RowSchema()
		if change.Op == streamformat.Delete && len(d.Key) > 0 {
			schema = d.KeySchema()
		}
		row, err := format.Append(nil, connectapi.NewValue(schema, change.Row))
		if room -= len(row) + rowOverhead*(1+len(change.Unavailable)); err != nil || room < 0 {
			t.OmittedRows++
			continue
		}
		t.Rows = append(t.Rows, tableRow{Op: opNames[change.Op], Row: row, Unavailable: columnNames(d, change.Unavailable)})
	}
	return true
}

func columnNames(d *tablestream.Definition, indexes []int) (names []string) {
	for _, i := range indexes {
		names = append(names, d.Columns[i].Name)
	}
	return names
}
