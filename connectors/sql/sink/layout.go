package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/naming"
)

// layoutKey has everything that a layout depends on.
type layoutKey struct {
	table    *catalog.Table
	topic    string
	key, row *connectapi.Schema // nil: the event has none
}

// eventLayout says which values of an event go into which columns.
type eventLayout struct {
	batches.Layout

	// optionalForRequired has the encoders of optional fields whose columns the sink may alter to allow null.
	optionalForRequired []*cells.Encoder

	keyHasColumns, rowHasColumns bool  // see table.HasColumns
	err                          error // why such events can't be written
}

// layoutOf returns the layout of an event. For a new one it creates or alters the table, if that is necessary and
// allowed.
func (t *task) layoutOf(ctx context.Context, target *catalog.Table, e *event) (*eventLayout, error) {
	key := layoutKey{target, e.Record.Topic, e.key.Schema(), e.row.Schema()}
	if l, ok := t.layouts[key]; ok {
		return l, l.err
	}

	l, err := t.newLayout(ctx, target, e)
	if table.IsRejection(err) {
		l = &eventLayout{err: err}
	} else if err != nil {
		return nil, err
	}

	t.layouts[key] = l
	t.cachedBytes += key.key.MemorySize() + key.row.MemorySize() + 500*len(l.Encoders) + 500
	return l, err
}

func (t *task) newLayout(ctx context.Context, target *catalog.Table, e *event) (*eventLayout, error) {
	fields, err := t.fieldsOf(e)
	if err != nil {
		return nil, table.Reject(err)
	}
	if err := t.prepareTable(ctx, target, fields, e); err != nil {
		return nil, err
	}

	l := &eventLayout{keyHasColumns: table.HasColumns(e.key.Schema()), rowHasColumns: table.HasColumns(e.row.Schema())}
	var columns []*cells.Column
	var encoders []*cells.Encoder
	for _, f := range fields {
		c := t.columnOf(target, f, fields)
		switch {
		case c == nil && !f.IsKey: // its type is not known, since it is null
			continue
		case c == nil:
			return nil, table.Reject(fmt.Errorf("table %s has no column for the key field %q", target.Name, f.Name))
		case c.IsGenerated && !f.IsKey:
			continue
		case slices.Contains(columns, c):
			return nil, table.Reject(fmt.Errorf("two fields belong into column %s of table %s; rename one",
				c.Name, target.Name))
		}
		target.WarnOfRepeatedHour(t.db, t.Status, f, c)
		columns, encoders = append(columns, c), append(encoders, cells.NewEncoder(t.db, f, c))
		if t.settings.Evolves && !f.IsKey && f.Schema.Optional() && !c.IsNullable && !c.IsAutoIncrement {
			l.optionalForRequired = append(l.optionalForRequired, encoders[len(encoders)-1])
		}
	}
	if len(columns) == 0 {
		return nil, table.Reject(batches.ErrNoFields)
	}

	key := fields[:cells.CountKeys(fields)]
	if e.isKeyedByRow(key) {
		t.watcher.CheckMerging(target, e.Record.Topic)
	}
	l.Layout = batches.NewLayout(target, encoders, len(key))
	if e.verb == statements.Upsert {
		return l, l.Shape.CheckUniqueKey(ctx, t.db)
	}
	return l, nil
}

// fieldsOf returns the fields of an event that have columns. Those of the key are first.
func (t *task) fieldsOf(e *event) ([]cells.Field, error) {
	s := t.settings
	keyName := ""
	if !e.key.IsNull() && !table.HasColumns(e.key.Schema()) {
		if len(s.KeyFields) != 1 {
			return nil, errors.New("the record's key has no fields, so pk.fields must name one column for it")
		}
		keyName = s.KeyFields[0]
	}

	ofKey := listFields(e.key.Schema(), keyName, 0, e.IsKeyInferred)
	ofRow := listFields(e.row.Schema(), s.ValueColumn, len(ofKey), e.IsInferred)
	if s.KeyMode == valueKey {
		ofKey = ofRow
	}
	fields, err := s.chooseKey(ofKey)
	if err != nil {
		return nil, err
	}

	keys := len(fields)
	for _, f := range ofRow {
		isKey := slices.ContainsFunc(fields[:keys], func(key cells.Field) bool { return key.Name == f.Name })
		if !isKey && s.writesField(e.Record.Topic, f.Name) {
			fields = append(fields, f)
		}
	}

	for i := range fields {
		f := &fields[i]
		isPlain := f.Kind == table.Int64 || f.Kind == table.String
		if isPlain && slices.Contains(s.TimestampFields, f.Name) {
			f.AsInstant(s.timestampUnit)
		}
		if name := f.Schema.Name(); e.Form != table.Envelope && (name == connectapi.DateName || name == connectapi.TimestampName) {
			f.IsJulian, f.IsCalendarAssumed = s.isJulian, !s.isSet("date.calendar.system")
		}
		// A tombstone has no envelope, but its key must find the row that an envelope has written.
		isDebeziumKey := f.IsKey && table.IsDebeziumKey(e.key.Schema())
		f.HasTimesInUTC = e.Form != table.Envelope && !s.isDebezium && !isDebeziumKey
		f.TimesAsInterval = s.TimeType == "interval"
		if original, ok := f.Schema.Parameter("__debezium.source.column.name"); ok && s.isDebezium {
			f.Name = original
		}
		f.Name = s.names.Identifier(t.db.Dialect, f.Name)
		if err := naming.CheckLength(t.db.Dialect, f.Name); err != nil {
			return nil, fmt.Errorf("%w. Rename the field with the transform ReplaceField, or leave it out", err)
		}
	}
	return fields, nil
}

// listFields returns the fields of a key or a row, or one with the given name if it has none. Their indexes begin at
// first.
func listFields(schema *connectapi.Schema, name string, first int, isInferred bool) (fields []cells.Field) {
	if schema == nil {
		return nil
	}
	if !table.HasColumns(schema) {
		f := cells.NewField(name, schema)
		f.Index, f.IsInferred = first, isInferred
		return []cells.Field{f}
	}

	for i, part := range schema.Fields() {
		f := cells.NewField(part.Name, part.Schema)
		f.NameInRecord, f.Index, f.IsInferred = part.Name, first+i, isInferred
		fields = append(fields, f)
	}
	return fields
}

// chooseKey returns those of the fields that pk.fields names.
func (s *settings) chooseKey(candidates []cells.Field) (key []cells.Field, err error) {
	if s.KeyMode == noKey {
		return nil, nil
	}

	if len(s.KeyFields) == 0 {
		key = slices.Clone(candidates)
	}
	for _, name := range s.KeyFields {
		i := slices.IndexFunc(candidates, func(f cells.Field) bool { return f.Name == name })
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
		if key[i].Kind == table.Untyped {
			return nil, batches.NullKeyError(key[i].Name)
		}
		key[i].IsKey = true
	}
	return key, nil
}

// readValues sets the values of the task to those of the key and the row of an event.
func (t *task) readValues(l *eventLayout, e *event) (err error) {
	if t.values, err = appendValues(t.values[:0], e.key, l.keyHasColumns); err == nil {
		t.values, err = appendValues(t.values, e.row, l.rowHasColumns)
	}
	return err
}

// replaceNulls puts the defaults of their fields in the place of those values of the task that are null.
func (t *task) replaceNulls(l *eventLayout) {
	for _, e := range l.Encoders {
		if f := e.Field(); t.values[f.Index].IsNull() {
			t.values[f.Index] = connectapi.NewValue(f.Schema, f.Schema.EncodedDefault())
		}
	}
}
