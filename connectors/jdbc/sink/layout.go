package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// layoutKey has everything that a layout depends on.
type layoutKey struct {
	table    *table
	topic    string
	key, row *connectapi.Schema // nil: the event has none
}

// layout says which values of an event go into which columns.
type layout struct {
	encoders       []*encoder      // one for each column of the shape
	binaryEncoders []binaryEncoder // the same for PostgreSQL's binary format; nil: it can't be used
	shape          *shape
	err            error // why such events can't be written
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

func isRecordError(err error) bool {
	_, ok := errors.AsType[recordError](err)
	return ok
}

// layoutOf returns the layout of an event. For a new one it creates or alters the table, if that is necessary and
// allowed.
func (t *task) layoutOf(ctx context.Context, target *table, e *event) (*layout, error) {
	key := layoutKey{target, e.topic, e.key.Schema(), e.row.Schema()}
	if l, ok := t.layouts[key]; ok {
		return l, l.err
	}

	l, err := t.newLayout(ctx, target, e)
	if isRecordError(err) {
		l = &layout{err: err}
	} else if err != nil {
		return nil, err
	}

	t.layouts[key] = l
	t.cachedBytes += key.key.MemorySize() + key.row.MemorySize() + 500*len(l.encoders) + 500
	return l, err
}

func (t *task) newLayout(ctx context.Context, target *table, e *event) (*layout, error) {
	fields, err := t.fieldsOf(e)
	if err != nil {
		return nil, blame(err)
	}
	if err := t.prepareTable(ctx, target, fields, e); err != nil {
		return nil, err
	}

	l := &layout{}
	var columns []*column
	for _, f := range fields {
		c := t.columnOf(target, f)
		switch {
		case c == nil && !f.isKey: // its type is not known, since it is null
			continue
		case c == nil:
			return nil, blame(fmt.Errorf("table %s has no column for the key field %q", target.name, f.name))
		case c.IsGenerated && !f.isKey:
			continue
		case slices.Contains(columns, c):
			return nil, blame(fmt.Errorf("two fields belong into column %s of table %s; rename one",
				c.Name, target.name))
		}
		t.warnOfRepeatedHour(target, f, c)
		columns, l.encoders = append(columns, c), append(l.encoders, newEncoder(t.db, f, c))
	}
	if len(columns) == 0 {
		return nil, blame(errNoFields)
	}

	l.shape, l.binaryEncoders = target.shapeOf(columns, countKeys(fields)), binaryEncodersOf(l)
	if e.verb == upsert {
		return l, t.checkUniqueKey(ctx, l.shape)
	}
	return l, nil
}

var errNoFields = errors.New("the record has no field to write; check its value, " +
	"fields.whitelist and field.exclude.list")

// fieldsOf returns the fields of an event that have columns. Those of the key are first.
func (t *task) fieldsOf(e *event) ([]field, error) {
	s := t.settings
	keyName := ""
	if !e.key.IsNull() && !hasFields(e.key.Schema()) {
		if len(s.KeyFields) != 1 {
			return nil, errors.New("the record's key has no fields, so pk.fields must name one column for it")
		}
		keyName = s.KeyFields[0]
	}

	ofKey := listFields(e.key.Schema(), keyName, 0, e.isKeyInferred)
	ofRow := listFields(e.row.Schema(), s.ValueColumn, len(ofKey), e.isRowInferred)
	if s.KeyMode == valueKey {
		ofKey = ofRow
	}
	fields, err := s.chooseKey(ofKey)
	if err != nil {
		return nil, err
	}

	keys := len(fields)
	for _, f := range ofRow {
		isKey := slices.ContainsFunc(fields[:keys], func(key field) bool { return key.name == f.name })
		if !isKey && s.writesField(e.topic, f.name) {
			fields = append(fields, f)
		}
	}

	for i := range fields {
		f := &fields[i]
		isPlain := f.kind == int64Kind || f.kind == textKind
		if isPlain && slices.Contains(s.TimestampFields, f.name) {
			f.kind, f.unit = instantKind, s.timestampUnit
		}
		if name := f.schema.Name(); !e.isInEnvelope && (name == connectapi.DateName || name == connectapi.TimestampName) {
			f.isJulian, f.isCalendarAssumed = s.isJulian, !s.isSet("date.calendar.system")
		}
		// A tombstone has no envelope, but its key must find the row that an envelope has written.
		isDebeziumKey := f.isKey && !e.key.IsNull() && strings.HasSuffix(e.key.Schema().Name(), ".Key")
		f.hasTimesInUTC = !e.isInEnvelope && !s.isDebezium && !isDebeziumKey
		if original, ok := f.schema.Parameter("__debezium.source.column.name"); ok && s.isDebezium {
			f.name = original
		}
		f.name = s.identifier(t.db.Dialect, f.name)
		if err := checkLength(t.db.Dialect, f.name); err != nil {
			return nil, fmt.Errorf("%w. Rename the field with the transform ReplaceField, or leave it out", err)
		}
	}
	return fields, nil
}

// listFields returns the fields of a key or a row, or one with the given name if it has none. Their indexes begin at
// first.
func listFields(schema *connectapi.Schema, name string, first int, isInferred bool) (fields []field) {
	if schema == nil {
		return nil
	}
	all := []connectapi.Field{{Name: name, Schema: schema}}
	if hasFields(schema) {
		all = schema.Fields()
	}

	for i, part := range all {
		f := newField(part.Name, part.Schema)
		f.index, f.isInferred = first+i, isInferred
		fields = append(fields, f)
	}
	return fields
}

// chooseKey returns those of the fields that pk.fields names.
func (s *settings) chooseKey(candidates []field) (key []field, err error) {
	if s.KeyMode == noKey {
		return nil, nil
	}

	if len(s.KeyFields) == 0 {
		key = slices.Clone(candidates)
	}
	for _, name := range s.KeyFields {
		i := slices.IndexFunc(candidates, func(f field) bool { return f.name == name })
		if i < 0 {
			return nil, fmt.Errorf("pk.fields names %q, which the record does not have with pk.mode=%s",
				name, s.KeyMode)
		}
		key = append(key, candidates[i])
	}
	if len(key) == 0 {
		return nil, fmt.Errorf("the record has no field for a key with pk.mode=%s", s.KeyMode)
	}

	for i := range key {
		if key[i].schema == jsonNull {
			return nil, nullKeyError(key[i].name)
		}
		key[i].isKey = true
	}
	return key, nil
}

func nullKeyError(name string) error {
	return fmt.Errorf("the key field %q is null", name)
}

func countKeys(fields []field) (n int) {
	for n < len(fields) && fields[n].isKey {
		n++
	}
	return n
}
