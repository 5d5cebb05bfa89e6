package rows

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
	"github.com/penstockio/penstock/connectors/lake/internal/paths"
	"github.com/penstockio/penstock/internal/format/infer"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
)

const (
	// tombstoneFolder has the records without a value, if they are written.
	tombstoneFolder = "tombstone"

	// maxKeptArena is the largest arena that a Maker keeps for the next batch.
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

// Row is what is written for a record, and where.
type Row struct {
	Slot    SlotKey
	Values  []connectapi.Value // one for each format of the task
	Layouts []*encoding.Layout // of the values; nil for a format without columns
}

// SlotKey is what the records of one file have in common. It depends on nothing but the record and the configuration, so
// a record that comes again finds the same slot.
type SlotKey struct {
	Topic   string // as transforms have left it
	Folder  string // below that of the topic
	History string // of the topic from which the record was consumed

	// These are set only for formats with columns.
	valueSchema uint64 // a fingerprint; 0 if the columns are inferred, or the value is projected
	schemaName  string // of a value that is projected
	keySchema   uint64 // a fingerprint, if keys are written
}

// Schemas is what a [Maker] remembers of one topic partition. The zero value is ready.
type Schemas struct {
	versions       map[schemaFamily]*connectapi.Schema // that are written at present; see project
	shapes         map[string]infer.Shape              // of the values without a schema, by topic
	sampledRecords int                                 // see [Maker.Sample]
}

// Maker turns records into rows. It applies the partitioner, finds columns, and projects values.
type Maker struct {
	cfg         *config.Settings
	status      *connectapi.Status
	formats     []*formats.Format
	partitioner *paths.Partitioner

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
	row    Row
	arena  []byte // the values that were made for this batch. Staged rows refer to them.
}

// NewMaker returns the maker of a task. all has the format of the values, and then those of the side files.
func NewMaker(c *config.Settings, all []*formats.Format, partitioner *paths.Partitioner, status *connectapi.Status) *Maker {
	m := &Maker{
		cfg:         c,
		status:      status,
		formats:     all,
		partitioner: partitioner,
		unavailable: newUnavailableMarker(c.Placeholder),
		arena:       []byte{}, // a value that is nil would be null
	}

	switch {
	case !c.IsAiven():
	case all[0].HasColumns() && c.HasEnvelope:
		m.envelopes = &envelopes{fields: c.OutputFields}
	case !all[0].HasColumns():
		m.writesNullsInRow = c.NullValues == "write" || !c.IsSet("behavior.on.null.values")
	}
	return m
}

// WritesKeys reports whether rows may have the keys of their records.
func (m *Maker) WritesKeys() bool { return m.cfg.StoresKeys || m.envelopes != nil }

// EndBatch frees the values of the rows that were made so far.
func (m *Maker) EndBatch() {
	m.record, m.arena = connectapi.Record{}, m.arena[:0]
	if cap(m.arena) > maxKeptArena {
		m.arena = []byte{}
	}
}

// Make returns the row of a record, or nil if the record is left out. The row is valid until the next call, and its
// values until endBatch. An error is the record's fault.
func (m *Maker) Make(p *Schemas, c *table.Change) (*Row, error) {
	m.record = *c.Record
	r := &m.record
	r.Key = c.Key
	m.row.Slot = SlotKey{Topic: r.Topic, History: r.Original.History}
	m.row.Values, m.row.Layouts = m.row.Values[:0], m.row.Layouts[:0]

	var err error
	switch {
	case !r.Value.IsNull() || m.writesNullsInRow:
		m.lastSchema = r.Value.Schema()
		err = m.addValue(p, r, c.Row)
	case m.cfg.NullValues == "write":
		err = m.addTombstone(r)
	case m.cfg.NullValues == "fail":
		err = errors.New("the record has no value, and behavior.on.null.values=fail")
	default:
		return nil, m.checkDelete(r)
	}

	if err == nil && m.cfg.StoresKeys {
		err = m.addKey(r)
	}
	if err == nil && m.cfg.StoresHeaders {
		err = m.addHeaders(r)
	}
	return &m.row, err
}

// DeleteChoices says what a user can do about deletes that have no value.
const DeleteChoices = "To keep them, give ExtractNewRecordState delete.tombstone.handling.mode=rewrite. " +
	"To leave them out, set behavior.on.null.values=ignore"

// checkDelete is called for a record without a value that is left out. It returns an error if that is all there is of a delete,
// as after ExtractNewRecordState, and the user has not asked for it. The target of a pipeline only gets a condition.
func (m *Maker) checkDelete(r *connectapi.Record) error {
	schema := cmp.Or(r.Value.Schema(), m.lastSchema)
	isFlattened := schema != nil && strings.HasSuffix(schema.Name(), ".Value") && schema.FieldIndex("__deleted") < 0
	if !isFlattened || m.hasWarnedOfDeletes || m.cfg.IsSet("behavior.on.null.values") {
		return nil
	}

	problem := fmt.Sprintf("the deletes of topic %s are in no file, because they have no value. %s", r.Original.Topic, DeleteChoices)
	if !m.cfg.IsSet(eventspec.FollowerKey) {
		return errors.New(problem)
	}

	m.hasWarnedOfDeletes = true
	m.status.Set(connectapi.Condition{
		Code:     table.CodeDeletesLost,
		Subject:  connectapi.Subject{Topic: r.Original.Topic},
		Severity: connectapi.SeverityDataLoss,
		Message:  problem,
	})
	return nil
}

// nextFormat returns the format of the next value that is added to the row.
func (m *Maker) nextFormat() *formats.Format {
	return m.formats[len(m.row.Values)]
}

func (m *Maker) add(v connectapi.Value) (err error) {
	var l *encoding.Layout
	if f := m.nextFormat(); f.HasColumns() {
		l, err = f.Layouts.Of(v.Schema())
	}
	m.row.Values, m.row.Layouts = append(m.row.Values, v), append(m.row.Layouts, l)
	return err
}

// addValue adds the value of a record, in which the toolkit may have replaced something.
func (m *Maker) addValue(p *Schemas, r *connectapi.Record, value connectapi.Value) (err error) {
	if m.row.Slot.Folder, err = m.partitioner.Folder(r); err != nil {
		return err
	}

	isMarked := value.Schema() != r.Value.Schema()
	r.Value = value
	if m.nextFormat().Name != formats.Bytes && m.unavailable.begin(r) {
		if r.Value, err = m.unavailable.mark(value); err != nil {
			return err
		}
		isMarked = isMarked || r.Value.Schema() != value.Schema()
	}

	v := r.Value
	switch {
	case !m.nextFormat().HasColumns():
	case v.Schema() == nil:
		v, err = m.infer(p, r)
	case m.projects(v) && !isMarked: // a projection could drop the list, or put defaults in the place of its nulls
		m.row.Slot.schemaName = v.Schema().Name()
		v, err = m.project(p, r)
	default:
		m.row.Slot.valueSchema = v.Schema().Fingerprint()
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
func (m *Maker) wrap(r *connectapi.Record, value connectapi.Value) (_ connectapi.Value, err error) {
	var key connectapi.Value
	if slices.Contains(m.envelopes.fields, config.KeyField) {
		if key, err = m.keyWithSchema(r); err != nil {
			return connectapi.Value{}, err
		}
		m.row.Slot.keySchema = key.Schema().Fingerprint()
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

func (m *Maker) addTombstone(r *connectapi.Record) error {
	m.row.Slot.Folder = tombstoneFolder
	if r.Key.IsNull() {
		return m.add(m.grow(connectapi.AppendNull(m.arena), tombstoneSchema))
	}

	text, err := r.Key.AppendText(nil)
	if err != nil {
		return err
	}
	return m.add(m.grow(connectapi.AppendBytes(connectapi.AppendNotNull(m.arena), text), tombstoneSchema))
}

func (m *Maker) addKey(r *connectapi.Record) error {
	if !m.nextFormat().HasColumns() {
		return m.add(r.Key)
	}

	key, err := m.keyWithSchema(r)
	if err != nil {
		return fmt.Errorf("the key: %w", err)
	}
	if key.IsNull() {
		return errors.New("the record has no key for store.kafka.keys; keys.format.class=JsonFormat can write a null")
	}
	m.row.Slot.keySchema = key.Schema().Fingerprint()
	return m.add(key)
}

func (m *Maker) addHeaders(r *connectapi.Record) error {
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
func (m *Maker) keep(v connectapi.Value) connectapi.Value {
	return m.grow(append(m.arena, v.Encoded()...), v.Schema())
}

// grow takes the arena with a value appended to it, and returns that value.
func (m *Maker) grow(arena []byte, s *connectapi.Schema) connectapi.Value {
	encoded := arena[len(m.arena):len(arena):len(arena)]
	m.arena = arena
	return connectapi.NewValue(s, encoded)
}

// maxCachedSchemas bounds what is remembered about schemas. A source may make a new one for every record.
const maxCachedSchemas = 1 << 12

// remember puts an entry into a cache, which it first empties if it is full.
func remember[K comparable, V any](cache *map[K]V, key K, value V) {
	if *cache == nil || len(*cache) >= maxCachedSchemas {
		*cache = map[K]V{}
	}
	(*cache)[key] = value
}
