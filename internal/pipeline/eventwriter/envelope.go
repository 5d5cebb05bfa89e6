package eventwriter

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/format/avroname"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// truncate is the operation of the event after which all rows of a table without a key are gone.
const truncate streamformat.Op = 't'

const placeholder = "__debezium_unavailable_value"

// wholeOldRow stands in source.unavailable for an old row that the target has asked for, and that the source could not send.
const wholeOldRow = "before.*"

// event is a change that has yet to be converted. Its rows are those of the table stream.
type event struct {
	envelope *envelope
	op       streamformat.Op

	key, before, after  []byte                // empty if it has none
	unavailable, hidden []int                 // indexes of columns
	originals           tablestream.Originals // of the values that its fields lack

	millis      int64
	transaction []byte
	sequence    int64
	position    streamformat.Position // zero unless it is a change of the log
	rowNumber   int64                 // in a load in ranges
	isOfStream  bool                  // it has a sequence of its own
}

var sourceSchema = connectapi.NewStruct("io.penstock.Source").
	Field("name", connectapi.StringSchema).
	Field("ts_ms", connectapi.Int64Schema).
	Field("snapshot", connectapi.StringSchema).
	Field("db", connectapi.StringSchema).
	Field("schema", connectapi.OptionalStringSchema).
	Field("table", connectapi.StringSchema).
	Field("txId", connectapi.OptionalStringSchema).
	Field("event_id", connectapi.StringSchema).
	Field("event_sequence", connectapi.Int64Schema).
	Field("unavailable", connectapi.NewArray(connectapi.StringSchema).Optional().MustBuild()).
	MustBuild()

var transactionSchema = connectapi.NewStruct("event.block").Version(1).Optional().
	Field("id", connectapi.StringSchema).
	Field("total_order", connectapi.Int64Schema).
	Field("data_collection_order", connectapi.Int64Schema).
	MustBuild()

// envelope makes the keys and values of the events for one definition.
type envelope struct {
	definition      *tablestream.Definition
	spec            *eventspec.Spec
	topic           string
	key, row, value *connectapi.Schema

	hidingID string // of the records that the events are made from
	layoutID []byte // see queues.go; nil until the layout is stored

	idPrefix string
	origin   []byte // the fields db, schema and table of the source block
}

// newEnvelope returns the envelope for a definition. All columns outside the key are nullable, so that a delete needs
// no made-up values, and a new column is a compatible change for a schema registry.
func newEnvelope(spec *eventspec.Spec, d *tablestream.Definition, fields fieldNames) (*envelope, error) {
	if spec.SendsRows && len(d.Key) == 0 {
		return nil, errors.New(`it has no key, so format: row can't show its deletes. ` +
			`Give it one with "key" in its rule, or remove format`)
	}

	sum := sha256.Sum256([]byte(streamformat.TopicOf(spec.Prefix, d.Name)))
	e := &envelope{definition: d, spec: spec, topic: spec.TopicOf(d.Name), idPrefix: hex.EncodeToString(sum[:6])}

	database, namespace := d.Name.Namespace, ""
	if spec.Database != "" && database != "" && database != spec.Database {
		database, namespace = spec.Database, database
	}
	e.origin = connectapi.AppendString(appendOptional(connectapi.AppendString(nil, database), []byte(namespace)), d.Name.Table)

	return e, e.makeSchemas(fields.extendedTo(spec, d))
}

func (e *envelope) makeSchemas(fields fieldNames) (err error) {
	d, mode := e.definition, "none"
	if e.spec.NeedsAvroNames {
		mode = "avro"
	}
	name := avroname.AdjustFull(mode, e.spec.NameOf(d.Name))

	row := connectapi.NewStruct(name + ".Value")
	for i, c := range d.Columns {
		schema := withoutSourceType(c.Schema.Schema)
		if !slices.Contains(d.Key, i) {
			schema = schema.AsOptional()
		}

		field := c.Name
		if e.spec.NeedsAvroNames || e.spec.Names != "" {
			field = fields[c.Name]
		}
		row.Field(field, schema)
	}
	if e.row, err = row.Build(); err != nil {
		return err
	}

	key := connectapi.NewStruct(name + ".Key")
	for _, i := range d.Key {
		key.Field(e.row.Fields()[i].Name, e.row.Fields()[i].Schema)
	}
	if e.key, err = key.Build(); err != nil || e.spec.SendsRows {
		e.value = e.row
		return err
	}

	optionalRow := e.row.AsOptional()
	e.value, err = connectapi.NewStruct(name+".Envelope").Version(2).
		Field("before", optionalRow).
		Field("after", optionalRow).
		Field("source", sourceSchema).
		Field("transaction", transactionSchema).
		Field("op", connectapi.StringSchema).
		Field("ts_ms", connectapi.OptionalInt64Schema).
		Field("ts_us", connectapi.OptionalInt64Schema).
		Field("ts_ns", connectapi.OptionalInt64Schema).
		Build()
	return err
}

// withoutSourceType removes the parameters that Debezium only sends on request. With them, a longer VARCHAR would
// change the bytes of a key, and so its partition.
func withoutSourceType(s *connectapi.Schema) *connectapi.Schema {
	var b *connectapi.Builder
	switch s.Type() {
	case connectapi.TypeArray:
		b = connectapi.NewArray(s.Elem())
	case connectapi.TypeMap:
		b = connectapi.NewMap(s.Keys(), s.Elem())
	default:
		b = connectapi.NewSchema(s.Type())
	}

	for _, f := range s.Fields() {
		b.Field(f.Name, f.Schema)
	}
	for _, p := range s.Parameters() {
		if !strings.HasPrefix(p.Key, "__debezium.source.column.") {
			b.Parameter(p.Key, p.Value)
		}
	}
	if s.Optional() {
		b.Optional()
	}

	if plain, err := b.Name(s.Name()).Version(s.Version()).Doc(s.Doc()).Build(); err == nil {
		return plain
	}
	return s
}

func appendOptional(dst, text []byte) []byte {
	if len(text) == 0 {
		return connectapi.AppendNull(dst)
	}
	return connectapi.AppendBytes(connectapi.AppendNotNull(dst), text)
}

// fieldOf returns the encoded field of a struct.
func fieldOf(s *connectapi.Schema, encoded []byte, index int) []byte {
	in := connectapi.NewReader(encoded)
	in.SkipFields(s, 0, index)
	return nextField(&in, s.Fields()[index].Schema)
}

func nextField(in *connectapi.Reader, s *connectapi.Schema) []byte {
	rest := in.Rest()
	in.Skip(s)
	return rest[:len(rest)-in.Len()]
}

// keyOf returns the encoded key of a row.
func (e *envelope) keyOf(row []byte) (key []byte) {
	d := e.definition
	if len(d.Key) == 1 {
		return fieldOf(d.RowSchema(), row, d.Key[0])
	}

	for _, i := range d.Key {
		key = append(key, fieldOf(d.RowSchema(), row, i)...)
	}
	return key
}

// appendRow appends a row of the stream in the schema of the events.
func (e *envelope) appendRow(dst, row []byte, hidden, unavailable []int) []byte {
	in := connectapi.NewReader(row)
	for i, to := range e.row.Fields() {
		from := e.definition.Columns[i].Schema.Schema
		switch field := nextField(&in, from); {
		case slices.Contains(hidden, i):
			dst = connectapi.AppendNull(dst)
		case slices.Contains(unavailable, i) && from.Type() == connectapi.TypeString: // a mask may have replaced the source's
			dst = appendOptional(dst, []byte(placeholder))
		case from.Optional() == to.Schema.Optional():
			dst = append(dst, field...)
		default:
			dst = append(connectapi.AppendNotNull(dst), field...)
		}
	}
	return dst
}

// appendKeyAsRow appends a row that has only its key.
func (e *envelope) appendKeyAsRow(dst, key []byte) []byte {
	for i := range e.definition.Columns {
		if inKey := slices.Index(e.definition.Key, i); inKey >= 0 {
			dst = append(dst, fieldOf(e.key, key, inKey)...)
		} else {
			dst = connectapi.AppendNull(dst)
		}
	}
	return dst
}

// appendID appends the id of an event. That of a change comes from its place in the log. Rows of a load and deletes of a
// sweep share a sequence, so their keys tell them apart. A range that is read again may have newer rows, so the id of its row
// also has a hash of the values.
func (ev *event) appendID(dst []byte) []byte {
	const maxKeyBytes = 16

	dst = append(dst, ev.envelope.idPrefix...)
	if ev.position != (streamformat.Position{}) {
		for _, n := range ev.position {
			dst = strconv.AppendUint(append(dst, '-'), n, 16)
		}
		return dst
	}

	dst = append(strconv.AppendInt(append(dst, '-'), ev.sequence, 16), '-')
	if ev.op == streamformat.Read && !ev.isOfStream {
		dst = append(strconv.AppendUint(dst, xxhash.Sum64(ev.after), 16), '-')
	}

	switch {
	case len(ev.key) == 0:
		return strconv.AppendInt(dst, ev.rowNumber, 16)
	case len(ev.key) < maxKeyBytes:
		return hex.AppendEncode(dst, ev.key)
	}
	sum := sha256.Sum256(ev.key)
	return hex.AppendEncode(dst, sum[:maxKeyBytes])
}

// appendValue appends the value of an event as an encoded struct.
func (ev *event) appendValue(dst, id []byte, now time.Time) []byte {
	e := ev.envelope
	if e.spec.SendsRows {
		return e.appendRow(dst, ev.after, ev.hidden, ev.unavailable)
	}

	switch {
	case len(ev.before) > 0:
		dst = e.appendRow(connectapi.AppendNotNull(dst), ev.before, ev.hidden, nil)
	case ev.op == streamformat.Delete:
		dst = e.appendKeyAsRow(connectapi.AppendNotNull(dst), ev.key)
	default:
		dst = connectapi.AppendNull(dst)
	}
	if len(ev.after) > 0 {
		dst = e.appendRow(connectapi.AppendNotNull(dst), ev.after, ev.hidden, ev.unavailable)
	} else {
		dst = connectapi.AppendNull(dst)
	}

	dst = connectapi.AppendInt(connectapi.AppendString(dst, e.spec.Pipeline), ev.millis)
	dst = connectapi.AppendString(dst, strconv.FormatBool(ev.op == streamformat.Read))
	dst = appendOptional(append(dst, e.origin...), ev.transaction)
	dst = connectapi.AppendInt(connectapi.AppendBytes(dst, id), ev.sequence)
	dst = ev.appendUnavailable(dst)

	dst = connectapi.AppendBytes(connectapi.AppendNull(dst), []byte{byte(ev.op)})
	for _, at := range [...]int64{now.UnixMilli(), now.UnixMicro(), now.UnixNano()} {
		dst = connectapi.AppendInt(connectapi.AppendNotNull(dst), at)
	}
	return dst
}

// appendUnavailable appends the names of the fields that the source's log has left out, and wholeOldRow, or null.
func (ev *event) appendUnavailable(dst []byte) []byte {
	hadOldRow := ev.op == streamformat.Update || ev.op == streamformat.Delete
	lacksOldRow := ev.envelope.spec.HasOldValues && hadOldRow && len(ev.before) == 0

	count := len(ev.unavailable)
	if lacksOldRow {
		count++
	}
	if count == 0 {
		return connectapi.AppendNull(dst)
	}

	dst = connectapi.AppendBlock(connectapi.AppendNotNull(dst), count)
	for _, i := range ev.unavailable {
		dst = connectapi.AppendString(dst, ev.envelope.row.Fields()[i].Name)
	}
	if lacksOldRow {
		dst = connectapi.AppendString(dst, wholeOldRow)
	}
	return connectapi.AppendEnd(dst)
}
