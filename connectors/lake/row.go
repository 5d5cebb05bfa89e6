package lake

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/table/infer"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
)

const (
	// tombstoneFolder has the records without a value, if they are written.
	tombstoneFolder = "tombstone"

	// maxKeptArena is the largest arena that a rowMaker keeps for the next batch.
	maxKeptArena = 4 << 20
)

var (
	tombstoneSchema = connectapi.NewStruct("Tombstone").Field("key", connectapi.OptionalStringSchema).MustBuild()

	headersSchema = connectapi.NewArray(
		connectapi.NewStruct("Header").
			Field("key", connectapi.StringSchema).
			Field("value", connectapi.OptionalStringSchema).
			MustBuild(),
	).MustBuild()
)

// row is what is written for a record, and where.
type row struct {
	slot    slotKey
	values  []connectapi.Value // one for each format of the task
	layouts []*encoding.Layout // of the values; nil for a format without columns
}

// rowMaker turns records into rows. It applies the partitioner, finds columns, and projects values.
type rowMaker struct {
	cfg         *Config
	status      *connectapi.Status
	formats     []*format
	partitioner *partitioner

	nullValues       string     // behavior.on.null.values
	writesNullsInRow bool       // a null value is written like any other, and not into tombstoneFolder
	envelopes        *envelopes // nil unless a format with columns gets the fields of format.output.fields

	lastSchema         *connectapi.Schema // of the last value that was not null
	hasWarnedOfDeletes bool

	unavailable unavailableMarker
	converter   infer.Converter
	projections map[[2]*connectapi.Schema]projection // by the schemas from and to; nil if there is none
	reader      connectapi.Reader                    // of the value that is projected
	isAltered   bool                                 // by its projection; see projector

	record connectapi.Record // a copy of the present one, which may be changed
	row    row
	arena  []byte // the values that were made for this batch. Staged rows refer to them.
}

func newRowMaker(c *Config, s settings, status *connectapi.Status) *rowMaker {
	m := &rowMaker{
		cfg:         c,
		status:      status,
		formats:     s.formats,
		partitioner: s.partitioner,
		nullValues:  c.NullValues,
		unavailable: newUnavailableMarker(c.Placeholder),
		arena:       []byte{}, // a value that is nil would be null
	}

	switch {
	case !c.isAiven():
	case s.formats[0].hasColumns() && c.HasEnvelope:
		m.envelopes = &envelopes{fields: c.OutputFields}
	case !s.formats[0].hasColumns():
		m.writesNullsInRow = c.NullValues == "write" || !c.isSet("behavior.on.null.values")
	}
	return m
}

// endBatch frees the values of the rows that were made so far.
func (m *rowMaker) endBatch() {
	m.record, m.arena = connectapi.Record{}, m.arena[:0]
	if cap(m.arena) > maxKeptArena {
		m.arena = []byte{}
	}
}

// makeRow returns the row of a record, or nil if the record is left out. The row is valid until the next call, and its
// values until endBatch. An error is the record's fault.
func (m *rowMaker) makeRow(p *partition, c *table.Change) (*row, error) {
	m.record = *c.Record
	r := &m.record
	r.Key = c.Key
	m.row.slot = slotKey{topic: r.Topic, history: r.Original.History}
	m.row.values, m.row.layouts = m.row.values[:0], m.row.layouts[:0]

	var err error
	switch {
	case !r.Value.IsNull() || m.writesNullsInRow:
		m.lastSchema = r.Value.Schema()
		err = m.addValue(p, r, c.Row)
	case m.nullValues == "write":
		err = m.addTombstone(r)
	case m.nullValues == "fail":
		err = errors.New("the record has no value, and behavior.on.null.values=fail")
	default:
		m.warnOfDelete(r)
		return nil, nil
	}

	if err == nil && m.cfg.StoresKeys {
		err = m.addKey(r)
	}
	if err == nil && m.cfg.StoresHeaders {
		err = m.addHeaders(r)
	}
	return &m.row, err
}

// warnOfDelete is called for a record without a value that is left out. It warns if that is all there is of a delete, as
// after ExtractNewRecordState, and the user has not asked for it.
func (m *rowMaker) warnOfDelete(r *connectapi.Record) {
	schema := cmp.Or(r.Value.Schema(), m.lastSchema)
	isFlattened := schema != nil && strings.HasSuffix(schema.Name(), ".Value") && schema.FieldIndex("__deleted") < 0
	if !isFlattened || m.hasWarnedOfDeletes || m.cfg.isSet("behavior.on.null.values") {
		return
	}

	m.hasWarnedOfDeletes = true
	m.status.Set(dataLoss(table.CodeDeletesLost, connectapi.Subject{Topic: r.Original.Topic},
		"the deletes of topic %s are in no file, because they have no value. To keep them, give ExtractNewRecordState "+
			"delete.tombstone.handling.mode=rewrite. If that is meant, set behavior.on.null.values=ignore", r.Original.Topic))
}

// nextFormat returns the format of the next value that is added to the row.
func (m *rowMaker) nextFormat() *format {
	return m.formats[len(m.row.values)]
}

func (m *rowMaker) add(v connectapi.Value) (err error) {
	var l *encoding.Layout
	if f := m.nextFormat(); f.hasColumns() {
		l, err = f.layouts.Of(v.Schema())
	}
	m.row.values, m.row.layouts = append(m.row.values, v), append(m.row.layouts, l)
	return err
}

// addValue adds the value of a record, in which the toolkit may have replaced something.
func (m *rowMaker) addValue(p *partition, r *connectapi.Record, value connectapi.Value) (err error) {
	if m.row.slot.folder, err = m.partitioner.folder(r); err != nil {
		return err
	}

	isMarked := value.Schema() != r.Value.Schema()
	r.Value = value
	if m.nextFormat().name != bytesFormat && m.unavailable.begin(r) {
		if r.Value, err = m.unavailable.mark(value); err != nil {
			return err
		}
		isMarked = isMarked || r.Value.Schema() != value.Schema()
	}

	v := r.Value
	switch {
	case !m.nextFormat().hasColumns():
	case v.Schema() == nil:
		v, err = m.infer(p, r)
	case m.projects(v) && !isMarked: // a projection could drop the list, or put defaults in the place of its nulls
		m.row.slot.schemaName = v.Schema().Name()
		v, err = m.project(p, r)
	default:
		m.row.slot.valueSchema = v.Schema().Fingerprint()
	}

	if err == nil && m.envelopes != nil {
		v, err = m.wrap(r, v)
	}
	if err != nil {
		return err
	}
	return m.add(v)
}

// wrap returns the envelope of a record with a value.
func (m *rowMaker) wrap(r *connectapi.Record, value connectapi.Value) (_ connectapi.Value, err error) {
	var key connectapi.Value
	if slices.Contains(m.envelopes.fields, keyField) {
		if key, err = m.keyWithSchema(r); err != nil {
			return connectapi.Value{}, err
		}
		m.row.slot.keySchema = key.Schema().Fingerprint()
	}

	schema, err := m.envelopes.schema(key.Schema(), value.Schema())
	if err != nil {
		return connectapi.Value{}, err
	}

	arena, err := m.envelopes.append(m.arena, r, key, value)
	if err != nil {
		return connectapi.Value{}, err
	}
	return m.grow(arena, schema), nil
}

func (m *rowMaker) addTombstone(r *connectapi.Record) error {
	m.row.slot.folder = tombstoneFolder
	if r.Key.IsNull() {
		return m.add(m.grow(connectapi.AppendNull(m.arena), tombstoneSchema))
	}

	text, err := r.Key.AppendText(nil)
	if err != nil {
		return err
	}
	return m.add(m.grow(connectapi.AppendBytes(connectapi.AppendNotNull(m.arena), text), tombstoneSchema))
}

func (m *rowMaker) addKey(r *connectapi.Record) error {
	if !m.nextFormat().hasColumns() {
		return m.add(r.Key)
	}

	key, err := m.keyWithSchema(r)
	if err != nil {
		return fmt.Errorf("the key: %w", err)
	}
	if key.IsNull() {
		return errors.New("the record has no key for store.kafka.keys; keys.format.class=JsonFormat can write a null")
	}
	m.row.slot.keySchema = key.Schema().Fingerprint()
	return m.add(key)
}

func (m *rowMaker) addHeaders(r *connectapi.Record) error {
	arena, err := appendHeaders(m.arena, r.Headers)
	if err != nil {
		return err
	}
	return m.add(m.grow(arena, headersSchema))
}

// appendHeaders appends headers as a value of headersSchema. Their values become text, and bytes become base64.
func appendHeaders(dst []byte, headers connectapi.Headers) (_ []byte, err error) {
	if headers.Len() > 0 {
		dst = connectapi.AppendBlock(dst, headers.Len())
	}

	var text []byte
	for header := range headers.All() {
		dst = connectapi.AppendString(dst, header.Name)

		switch v := header.Value; {
		case v.IsNull():
			dst = connectapi.AppendNull(dst)
			continue
		case v.Schema() != nil && v.Schema().Type() == connectapi.TypeBytes && v.Schema().Name() == "":
			text = base64.StdEncoding.AppendEncode(text[:0], v.Encoded())
		default:
			if text, err = v.AppendText(text[:0]); err != nil {
				return nil, fmt.Errorf("header %s: %w", header.Name, err)
			}
		}
		dst = connectapi.AppendBytes(connectapi.AppendNotNull(dst), text)
	}
	return connectapi.AppendEnd(dst), nil
}

// keep returns a copy of a value that is valid until endBatch.
func (m *rowMaker) keep(v connectapi.Value) connectapi.Value {
	return m.grow(append(m.arena, v.Encoded()...), v.Schema())
}

// grow takes the arena with a value appended to it, and returns that value.
func (m *rowMaker) grow(arena []byte, s *connectapi.Schema) connectapi.Value {
	encoded := arena[len(m.arena):len(arena):len(arena)]
	m.arena = arena
	return connectapi.NewValue(s, encoded)
}
