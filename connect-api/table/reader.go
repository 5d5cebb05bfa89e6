package table

import (
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
	"github.com/penstockio/penstock/internal/format/infer"
)

// DefaultPlaceholder is what Debezium sends for a value that the database has not logged.
const DefaultPlaceholder = "__debezium_unavailable_value"

// JSONMode says how a [Reader] gives a schema to JSON that has none.
type JSONMode uint8

// The modes.
const (
	// FlatJSON makes a struct of an object. Arrays, objects and numbers other than an int64 within it stay the text that the
	// record has, see [Type.IsJSONText]. Nothing is lost, and a member may have another type in each record.
	FlatJSON JSONMode = iota

	// NestedJSON also gives types to arrays and inner objects, as package infer does.
	NestedJSON
)

// ReaderOptions configure a [Reader]. The zero value suits most sinks.
type ReaderOptions struct {
	JSON      JSONMode
	SkipsKeys bool

	// Raw is for sinks that store values as they are. Each record is then a Tombstone or Plain, and JSON gets no schema.
	Raw bool

	// KeepsEnvelopes makes an envelope a row to append, whatever its operation is.
	KeepsEnvelopes bool

	// Placeholder is the source's unavailable.value.placeholder. If it is empty, only headers tell of such values.
	Placeholder string
}

// Reader turns records into changes. It holds all guesses that topics of Debezium need. It is not safe for concurrent use.
//
// A value is an envelope if it has a string op, a struct source, and either a struct before or after, or connector, db and
// ts_ms in its source.
//
// A row is a flattened event if the worker unwraps all records, or if the row has the field __deleted or __op. It is one too if it
// has a type of Debezium, a schema whose name ends in .Value, or a key whose schema's name ends in .Key. Its key must be
// a struct of fields that the row has.
//
// The fields __deleted and __op mark a delete, unless no transform can have added them. A table may have such columns of its own.
type Reader struct {
	options      ReaderOptions
	shape        connectapi.RecordShape
	placeholders changeevent.Placeholders

	flat       flatReader
	keys, rows infer.Converter

	last   recordForm
	change Change
}

// NewReader returns a reader for records of a shape, see connectapi.ShapeOf.
func NewReader(shape connectapi.RecordShape, options ReaderOptions) *Reader {
	return &Reader{
		options:      options,
		shape:        shape,
		placeholders: changeevent.PlaceholdersOf(options.Placeholder),
		keys:         infer.Converter{KeepsNulls: true},
		rows:         infer.Converter{KeepsEmpty: true},
	}
}

// Read returns the change of a record. The *Change is the same each time. An error means that the record is wrong.
func (r *Reader) Read(record *connectapi.Record) (*Change, error) {
	c := &r.change
	*c = Change{Op: Append, Record: record, Row: record.Value}
	if !r.options.SkipsKeys {
		c.Key = record.Key
	}

	if record.Value.IsNull() {
		c.Op, c.Form = Delete, Tombstone
	} else {
		c.Unavailable = changeevent.Unavailable(record.Headers, record.Value.Schema())
	}
	if r.options.Raw {
		return c, nil
	}

	if err := r.inferSchemas(c); err != nil {
		return c, err
	}
	if c.Row.IsNull() || c.Row.Schema().Type() != connectapi.TypeStruct {
		return c, nil
	}

	if r.last.key != c.Key.Schema() || r.last.value != c.Row.Schema() {
		r.last = r.formOf(c.Key.Schema(), c.Row.Schema())
	}
	switch c.Form = r.last.form; c.Form {
	case SchemaChange:
		c.Op = None
		return c, nil
	case Envelope:
		if r.options.KeepsEnvelopes {
			return c, nil
		}
		return c, r.readEnvelope(c)
	}
	return c, r.readRow(c)
}

// isChangeEvent reports whether a record seems to come from a table of a database, whatever the options of the reader are.
func (r *Reader) isChangeEvent(record *connectapi.Record) bool {
	c, err := NewReader(r.shape, ReaderOptions{}).Read(record)
	return err == nil && (c.Form == Envelope || c.Sign != "" || r.shape.Unwrapped == connectapi.AllRecords)
}

// inferSchemas gives schemas to the key and the row of a change, if they are JSON.
func (r *Reader) inferSchemas(c *Change) (err error) {
	c.IsInferred = !c.Row.IsNull() && c.Row.Schema() == nil
	c.IsKeyInferred = !c.Key.IsNull() && c.Key.Schema() == nil
	isNested := r.options.JSON == NestedJSON

	switch {
	case c.IsInferred && isNested:
		c.Row, err = r.rows.Convert(c.Row)
		if s := c.Row.Schema(); s != nil && s.Type() == connectapi.TypeStruct && len(s.Fields()) == 0 {
			c.Row = connectapi.NewValue(s, []byte{}) // an object with only nulls has no bytes, but is not null itself
		}
	case c.IsInferred:
		c.Row, err = r.flat.readValue(c.Row)
	}
	if err != nil {
		return err
	}

	switch {
	case c.IsKeyInferred && isNested:
		c.Key, err = r.keys.Convert(c.Key)
	case c.IsKeyInferred:
		c.Key, err = r.flat.readKey(c.Key)
	}
	if err != nil {
		return fmt.Errorf("the key: %w", err)
	}
	return nil
}

func (r *Reader) readEnvelope(c *Change) error {
	event, err := r.last.envelope.Read(c.Row)
	if err != nil {
		return err
	}

	c.Envelope, c.Row, c.Source = c.Row, event.After, event.Source
	if isStruct(event.Before) {
		c.Before = event.Before
	}
	switch string(event.Op) {
	case "c":
		c.Op = Insert
	case "r":
		c.Op = Read
	case "u":
		c.Op = Update
	case "d":
		c.Op, c.Row = Delete, c.Before
	case "t":
		c.Op, c.Row = Truncate, connectapi.Value{}
	case "m":
		c.Op, c.Row = None, connectapi.Value{}
	default:
		return fmt.Errorf("the change event has the unknown operation %.20q", event.Op)
	}

	if c.Op.WritesRow() && !isStruct(c.Row) {
		return errors.New("the change event has no row in its field after")
	}
	return nil
}

func isStruct(v connectapi.Value) bool {
	return !v.IsNull() && v.Schema().Type() == connectapi.TypeStruct
}

// readRow completes the change of a struct that is no envelope.
func (r *Reader) readRow(c *Change) error {
	c.Sign, c.DeleteMark = r.last.sign, r.last.deleteMark
	if c.Sign == "" {
		c.Sign = r.signInHeaders(c.Record.Headers)
	}

	if c.DeleteMark != "" {
		mark, err := c.Row.FieldAt(r.last.markIndex)
		if err != nil {
			return err
		}
		isTrue := false
		if !mark.IsNull() && mark.Schema().Type() == connectapi.TypeBoolean {
			isTrue, _ = mark.Bool() // a malformed one is not true
		}
		isText := mark.Schema().Type() == connectapi.TypeString
		c.IsMarkedDeleted = isTrue || isText && (string(mark.Encoded()) == "true" || string(mark.Encoded()) == "d")
	}

	switch {
	case c.Form == Flattened && c.IsMarkedDeleted:
		c.Op = Delete
	case c.Form == Flattened:
		c.Op = Upsert
	}
	return nil
}

// IsUnavailable reports whether a field of a change's row stands for a value that the source has left out.
func (r *Reader) IsUnavailable(c *Change, name string, v connectapi.Value) bool {
	return c.Unavailable != nil && slices.Contains(c.Unavailable, name) || r.IsPlaceholder(v)
}

// IsPlaceholder reports whether a value with a schema is the placeholder, in any of the forms that it takes.
func (r *Reader) IsPlaceholder(v connectapi.Value) bool {
	return r.placeholders.MayHaveSize(len(v.Encoded())) && r.matchesPlaceholder(v)
}

func (r *Reader) matchesPlaceholder(v connectapi.Value) bool {
	if v.Schema() == jsonArray {
		return r.placeholders.MatchJSON(string(v.Encoded()))
	}
	return r.placeholders.Match(v)
}
