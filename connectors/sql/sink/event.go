package sink

import (
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// event is a change as the settings interpret it. It is valid until the next record is read.
type event struct {
	*table.Change
	verb statements.Verb
	key  connectapi.Value // null if the row has no key, or has it in its own fields
	row  connectapi.Value // null unless the row is written
}

// eventOf returns the event of a change, without its key. A flattened row is written even if it is marked as deleted.
func (s *settings) eventOf(c *table.Change) event {
	switch {
	case c.Op == table.None:
		return event{Change: c, verb: statements.Nothing}
	case c.Op == table.Truncate:
		return event{Change: c, verb: statements.Truncate}
	case c.Row.IsNull(), c.Op == table.Delete && c.Form == table.Envelope:
		return event{Change: c, verb: statements.Remove}
	}
	return event{Change: c, verb: s.verb, row: c.Row}
}

// keyReader finds the keys of events.
type keyReader struct {
	settings *settings

	// For keys that are not those of the records:
	keySchema  *connectapi.Schema
	keyFields  []connectapi.Header
	encodedKey []byte
}

var errNoKey = errors.New("the record has no key, which pk.mode=record_key needs. If its table has none, name columns in " +
	"message.key.columns of the source, or leave the topic to a connector with pk.mode=none, which only inserts. " +
	"A pipeline (docs/pipelines/README.md) copies tables without a key")

// readKey sets the key of an event.
func (r *keyReader) readKey(e *event) (err error) {
	switch r.settings.KeyMode {
	case recordKey:
		if e.key = e.Key; e.key.IsNull() {
			err = errNoKey
		}
	case kafkaKey:
		e.key, err = r.coordinatesOf(e.Record)
	case headerKey:
		e.key, err = r.headersOf(e.Record)
	}
	return err
}

// coordinatesOf returns the topic, the partition and the offset of a record as a struct.
func (r *keyReader) coordinatesOf(record *connectapi.Record) (_ connectapi.Value, err error) {
	if names := r.settings.KeyFields; r.keySchema == nil {
		r.keySchema, err = connectapi.NewStruct("").
			Field(names[0], connectapi.StringSchema).
			Field(names[1], connectapi.Int32Schema).
			Field(names[2], connectapi.Int64Schema).
			Build()
	}

	r.encodedKey = connectapi.AppendString(r.encodedKey[:0], record.Topic)
	r.encodedKey = connectapi.AppendInt(r.encodedKey, int64(record.Partition))
	r.encodedKey = connectapi.AppendInt(r.encodedKey, record.Offset)
	return connectapi.NewValue(r.keySchema, r.encodedKey), err
}

// headersOf returns the headers that make the key of a record, as a struct.
func (r *keyReader) headersOf(record *connectapi.Record) (connectapi.Value, error) {
	r.keyFields = r.keyFields[:0]
	for header := range record.Headers.All() {
		if names := r.settings.KeyFields; len(names) > 0 && !slices.Contains(names, header.Name) {
			continue
		}

		value, err := table.WithSchema(header.Value)
		if err != nil || value.IsNull() {
			return value, errors.Join(fmt.Errorf("header %.100q has no value for the key", header.Name), err)
		}
		r.keyFields = append(r.keyFields, connectapi.Header{Name: header.Name, Value: value.Clone()})
	}
	if len(r.keyFields) == 0 {
		return connectapi.Value{}, errors.New("the record has no header for its key, " +
			"which pk.mode=record_header needs")
	}

	builder := connectapi.NewStruct("")
	r.encodedKey = r.encodedKey[:0]
	for _, header := range r.keyFields {
		schema, encoded := header.Value.Schema(), header.Value.Encoded()
		builder.Field(header.Name, schema.AsRequired())
		if schema.Type() == connectapi.TypeString || schema.Type() == connectapi.TypeBytes {
			r.encodedKey = connectapi.AppendInt(r.encodedKey, int64(len(encoded)))
		}
		r.encodedKey = append(r.encodedKey, encoded...)
	}

	schema, err := builder.Build()
	if err != nil {
		return connectapi.Value{}, fmt.Errorf("making a key of the headers: %w", err)
	}
	if !schema.Equal(r.keySchema) { // layouts are found by the pointer
		r.keySchema = schema
	}
	return connectapi.NewValue(r.keySchema, r.encodedKey), nil
}

// appendValues appends the fields of a key or a row, or the value itself if it has none.
func appendValues(dst []connectapi.Value, v connectapi.Value, hasColumns bool) ([]connectapi.Value, error) {
	if v.IsNull() {
		return dst, nil
	}
	if !hasColumns {
		return append(dst, v), nil
	}

	in := v.Reader()
	for _, f := range v.Schema().Fields() {
		dst = append(dst, in.Value(f.Schema))
	}
	return dst, in.Err()
}

// isKeyedByRow reports whether an event is a change event whose row has all fields of its key. One that was added to the key, as by
// InsertField or ByLogicalTableRouter, may tell the rows of several topics apart.
func (e *event) isKeyedByRow(key []cells.Field) bool {
	isChangeEvent := e.Form == table.Envelope || e.Form == table.Flattened || e.hasSourceColumns()
	if !isChangeEvent || e.row.IsNull() || !table.HasColumns(e.row.Schema()) || len(key) == 0 {
		return false
	}

	isAdded := func(f cells.Field) bool { return f.NameInRecord != "" && e.row.Schema().FieldIndex(f.NameInRecord) < 0 }
	return !slices.ContainsFunc(key, isAdded)
}
