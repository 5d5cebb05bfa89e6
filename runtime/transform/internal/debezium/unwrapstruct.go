package debezium

import (
	"log/slog"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// eventLayout is the [eventReader] for the events of one schema.
type eventLayout struct {
	before, after   int // indexes of the fields; before is -1 if a transform has removed it
	fields, headers []location
	hasDeletedField bool
	plans           *smt.Cache[*connectapi.Schema, *smt.Plan] // for the schemas of both rows

	*currentEvent
	needed int // how many fields of an event have to be read
}

// currentEvent is shared by all layouts, so that they do not keep the memory of old batches.
type currentEvent struct {
	values []connectapi.Value // its first fields
	added  [][]byte
}

// forget lets go of the event, which may be a large copy that an earlier transform has made.
func (e *currentEvent) forget() {
	clear(e.values)
	clear(e.added)
}

// location is where a [reference] is in the events of one schema.
type location struct {
	name         string
	schema       *connectapi.Schema
	outer, inner int // the indexes in the event, and in that field; inner is -1 for a field of the event itself
}

// newLayout returns the layout for a schema, or nil if it is not that of change events.
func (t *unwrap) newLayout(s *connectapi.Schema) (*eventLayout, error) {
	if !isEventSchema(s) {
		return nil, nil
	}
	before := s.FieldIndex("before")
	after, err := smt.FindField(s, "after")
	if err != nil {
		return nil, err
	}

	l := &eventLayout{
		before:          before,
		after:           after.Index,
		fields:          t.locate(s, t.fields),
		headers:         t.locate(s, t.headers),
		hasDeletedField: t.onDelete == rewriteDelete,
		currentEvent:    &t.current,
		needed:          max(before, after.Index) + 1,
	}
	for _, at := range slices.Concat(l.fields, l.headers) {
		l.needed = max(l.needed, at.outer+1)
	}

	nulls := t.cfg.NullConfig
	nulls.ReplacesNulls = nulls.ReplacesNulls && l.hasDeletedField
	l.plans = smt.NewCache(t.cfg.Account, func(row *connectapi.Schema) (*smt.Plan, error) { return l.plan(row, nulls) })
	return l, nil
}

// locate finds references in a schema. Like Debezium it leaves out those that are not there.
func (t *unwrap) locate(s *connectapi.Schema, references []reference) []location {
	var locations []location
	optional := map[*connectapi.Schema]*connectapi.Schema{} // a wide struct may be named hundreds of times
	for _, r := range references {
		field, isFound := s.Field(r.field)
		at := location{name: r.name, outer: field.Index, inner: -1}
		if parent, ok := s.Field(r.parent); ok && parent.Schema.FieldIndex(r.field) >= 0 {
			field, isFound = parent.Schema.Field(r.field)
			at.outer, at.inner = parent.Index, field.Index
		}
		r.search.Note(isFound)
		if !isFound {
			t.Log(slog.LevelWarn, "add.fields or add.headers names a field that the events do not have", "field", r.field)
			continue
		}

		if optional[field.Schema] == nil { // without its default it is no larger, so it can be built
			optional[field.Schema] = field.Schema.Builder().Optional().Default(nil).MustBuild()
		}
		at.schema = optional[field.Schema]
		locations = append(locations, at)
	}
	return locations
}

func (l *eventLayout) plan(row *connectapi.Schema, nulls smt.NullConfig) (*smt.Plan, error) {
	p := smt.NewPlanner(row, nulls)
	p.Copy(row.Fields()...)
	if l.hasDeletedField {
		p.Add(deletedField, deletedMark.Schema())
	}
	for _, at := range l.fields {
		p.Add(at.name, at.schema)
	}
	return p.Build()
}

// read makes an event the current one.
func (l *eventLayout) read(event connectapi.Value) error {
	if len(l.values) < l.needed {
		l.values = make([]connectapi.Value, l.needed)
	}

	var r connectapi.Reader
	r.Reset(event.Encoded())
	fields := event.Schema().Fields()
	for i := range l.needed {
		l.values[i] = r.Value(fields[i].Schema)
	}
	return r.Err()
}

// rows returns the rows of the current event.
func (l *eventLayout) rows() (before, after connectapi.Value, err error) {
	after = l.values[l.after]
	switch {
	case l.before >= 0:
		before = l.values[l.before]
	case after.IsNull():
		err = errNoBefore
	}
	return before, after, err
}

func (l *eventLayout) valueAt(at location) (v connectapi.Value, err error) {
	v = l.values[at.outer]
	if at.inner >= 0 {
		v, err = v.FieldAt(at.inner)
	}
	return connectapi.NewValue(at.schema, v.Encoded()), err
}

func (l *eventLayout) addHeaders(r *smt.Record) error {
	for _, at := range l.headers {
		v, err := l.valueAt(at)
		if err != nil {
			return err
		}
		r.AddHeader(at.name, v)
	}
	return nil
}

func (l *eventLayout) widen(row, deleted connectapi.Value) (connectapi.Value, error) {
	plan, err := l.plans.Get(row.Schema())
	if err != nil {
		return row, err
	}

	l.added = l.added[:0]
	if l.hasDeletedField {
		l.added = append(l.added, deleted.Encoded())
	}
	for _, at := range l.fields {
		v, err := l.valueAt(at)
		if err != nil {
			return row, err
		}
		l.added = append(l.added, v.Encoded())
	}
	return plan.Apply(row, l.added...)
}
