// Package truncation recognizes the records that say that a table was truncated. They have two forms.
//
// A source sends Debezium's change event with the op t. A transform that takes the rows out of events has no row for it, and
// leaves a marker instead: a record without key and value, with the header [Header]. A marker needs no schema, so it fits a
// topic of rows in any format. Sink plugins only get the first form, see [Event].
package truncation

import (
	"bytes"
	"cmp"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// Header makes a record without key and value a marker. Its value is the name of the table, as [Finder.Table] returns it.
const Header = "penstock.truncated"

// The operations of change events that remove rows.
const (
	OpDelete   = 'd'
	OpTruncate = 't'
)

// MarkerTable returns the table that a record names, if the record is a marker.
func MarkerTable(key, value connectapi.Value, headers []connectapi.Header) (table string, isMarker bool) {
	if !value.IsNull() || !key.IsNull() {
		return "", false
	}
	for _, h := range headers {
		if h.Name == Header {
			return string(h.Value.Encoded()), true
		}
	}
	return "", false
}

// Finder reads change events, with or without a schema. Its zero value is ready for use by one goroutine.
type Finder struct {
	schema   *connectapi.Schema // of the last value that had one
	envelope *changeevent.Envelope
	rows     int // how many of the first fields are optional rows
}

// Is reports whether a value is a change event with the operation OpDelete or OpTruncate.
func (f *Finder) Is(v connectapi.Value, op byte) bool {
	switch s := v.Schema(); {
	case v.IsNull():
		return false
	case s == nil:
		return isJSONEvent(v.Encoded(), op)
	case s != f.schema:
		f.learn(s)
	}

	if f.envelope == nil || op == OpTruncate && f.hasRow(v) {
		return false
	}
	event, err := f.envelope.Read(v)
	return err == nil && len(event.Op) == 1 && event.Op[0] == op
}

func (f *Finder) learn(s *connectapi.Schema) {
	f.schema, f.envelope, f.rows = s, nil, 0
	if s.Type() != connectapi.TypeStruct {
		return
	}

	f.envelope = changeevent.EnvelopeOf(s)
	for _, field := range s.Fields() {
		if isRow := field.Name == "before" || field.Name == "after"; !isRow || !field.Schema.Optional() {
			break
		}
		f.rows++
	}
}

// hasRow rules out most events by their first bytes, without skipping over their rows.
func (f *Finder) hasRow(event connectapi.Value) bool {
	in := event.Reader()
	for range f.rows {
		if in.Union() {
			return true
		}
	}
	return false
}

func isJSONEvent(text []byte, op byte) bool {
	if !bytes.Contains(text, []byte{'"', op, '"'}) || gjson.GetBytes(text, "op").Str != string(op) {
		return false
	}
	members := gjson.GetManyBytes(text, "source", "before", "after", "source.connector")
	return members[0].IsObject() && (members[1].Exists() || members[2].Exists() || members[3].Exists())
}

// Table returns the table of a change event in the form PREFIX.DATABASE.TABLE or PREFIX.SCHEMA.TABLE. That is also the name
// of the table's own topic.
func (*Finder) Table(event connectapi.Value) string {
	part := func(name string) string {
		if event.Schema() == nil {
			return gjson.GetBytes(event.Encoded(), "source."+name).Str
		}
		field, _ := event.Field("source", name) // a part that is missing stays empty
		return string(field.Encoded())
	}
	return part("name") + "." + cmp.Or(part("schema"), part("db")) + "." + part("table")
}

var eventSchema = func() *connectapi.Schema {
	row := connectapi.NewStruct("").Field("unused", connectapi.OptionalStringSchema).Optional().MustBuild()
	source := connectapi.NewStruct("").Field("name", connectapi.StringSchema).MustBuild()
	return connectapi.NewStruct("penstock.truncation.Envelope").
		Field("before", row).
		Field("after", row).
		Field("source", source).
		Field("op", connectapi.StringSchema).
		MustBuild()
}()

// Event returns a change event for a truncation whose own event is gone.
func Event(table string) connectapi.Value {
	encoded := connectapi.AppendNull(connectapi.AppendNull(nil))
	encoded = connectapi.AppendString(connectapi.AppendString(encoded, table), string(OpTruncate))
	return connectapi.NewValue(eventSchema, encoded)
}
