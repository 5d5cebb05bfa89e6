package sink

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/changeevent"
)

// verb is what a record asks of a table.
type verb uint8

const (
	nothing verb = iota
	insert
	upsert
	update
	patch // an upsert with values that the source has left out
	remove
	truncate
)

// event is a record, as a table sees it. It is valid until the next record is read.
type event struct {
	verb   verb
	topic  string
	key    connectapi.Value // null if the row has no key, or has it in its own fields
	row    connectapi.Value // null unless the row is written
	source connectapi.Value // null without an envelope

	unavailable []string // the fields of the row that the source has left out, as far as a header tells

	isKeyInferred, isRowInferred, isInEnvelope bool
}

// eventReader finds out what records ask for.
type eventReader struct {
	settings *settings
	json     jsonReader

	lastSchema *connectapi.Schema
	envelope   *changeevent.Envelope // of lastSchema; nil: it is none

	// For keys that are not those of the records:
	keySchema  *connectapi.Schema
	keyFields  []connectapi.Header
	encodedKey []byte
}

// read returns the event of a record, without its key.
func (r *eventReader) read(record *connectapi.Record) (event, error) {
	e := event{verb: remove, topic: record.Topic}
	value, err := r.json.readValue(record.Value)
	if err != nil || value.IsNull() {
		return e, err
	}

	schema := value.Schema()
	if schema != r.lastSchema {
		r.lastSchema, r.envelope = schema, changeevent.EnvelopeOf(schema)
	}
	e.isRowInferred, e.unavailable = record.Value.Schema() == nil, changeevent.Unavailable(record.Headers, record.Value.Schema())

	switch {
	case strings.HasPrefix(schema.Name(), "io.debezium.") && strings.HasSuffix(schema.Name(), ".SchemaChangeValue"):
		e.verb = nothing
	case r.envelope != nil:
		err = r.readEnvelope(&e, value)
	default:
		e.verb, e.row = r.settings.verb, value
	}
	return e, err
}

func (r *eventReader) readEnvelope(e *event, envelope connectapi.Value) error {
	change, err := r.envelope.Read(envelope)
	if err != nil {
		return err
	}

	e.source, e.isInEnvelope = change.Source, true
	switch string(change.Op) {
	case "c", "r", "u":
		if change.After.IsNull() || change.After.Schema().Type() != connectapi.TypeStruct {
			return errors.New("the change event has no row in its field after")
		}
		e.verb, e.row = r.settings.verb, change.After
	case "d":
		e.verb = remove
	case "t":
		e.verb = truncate
	case "m": // a message in PostgreSQL's log
		e.verb = nothing
	default:
		return fmt.Errorf("the change event has the unknown operation %.20q", change.Op)
	}
	return nil
}

// readKey sets the key of an event.
func (r *eventReader) readKey(e *event, record *connectapi.Record) (err error) {
	switch r.settings.KeyMode {
	case recordKey:
		e.isKeyInferred = record.Key.Schema() == nil
		if e.key, err = r.json.readKey(record.Key); err == nil && e.key.IsNull() {
			err = errors.New("the record has no key, which pk.mode=record_key needs")
		}
	case kafkaKey:
		e.key, err = r.coordinatesOf(record)
	case headerKey:
		e.key, err = r.headersOf(record)
	}
	return err
}

// coordinatesOf returns the topic, the partition and the offset of a record as a struct.
func (r *eventReader) coordinatesOf(record *connectapi.Record) (_ connectapi.Value, err error) {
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
func (r *eventReader) headersOf(record *connectapi.Record) (connectapi.Value, error) {
	r.keyFields = r.keyFields[:0]
	for header := range record.Headers.All() {
		if names := r.settings.KeyFields; len(names) > 0 && !slices.Contains(names, header.Name) {
			continue
		}

		value, err := asOneValue(header.Value)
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

// hasFields reports whether each field of a key or a row has a column of its own.
func hasFields(schema *connectapi.Schema) bool {
	return schema.Type() == connectapi.TypeStruct && logicalTypes[schema.Name()].physical != connectapi.TypeStruct
}

// appendValues appends the fields of a key or a row, or the value itself if it has none.
func appendValues(dst []connectapi.Value, v connectapi.Value) ([]connectapi.Value, error) {
	if v.IsNull() {
		return dst, nil
	}
	if !hasFields(v.Schema()) {
		return append(dst, v), nil
	}

	in := v.Reader()
	for _, f := range v.Schema().Fields() {
		dst = append(dst, in.Value(f.Schema))
	}
	return dst, in.Err()
}

// isPlaceholder reports whether a value stands for one that the source has left out.
func isPlaceholder(placeholders changeevent.Placeholders, v connectapi.Value) bool {
	switch {
	case !placeholders.MayHaveSize(len(v.Encoded())):
		return false
	case v.Schema() == jsonArray:
		return placeholders.MatchJSON(string(v.Encoded()))
	}
	return placeholders.Match(v)
}
