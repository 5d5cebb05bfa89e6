package eventwriter

import (
	"cmp"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/runtime/convert"
)

// follow adopts the definition of a record. It asks for a load if the events so far no longer describe the rows.
func (t *table) follow(r *streamformat.Record) error {
	s := &t.state
	if s.IsDropped {
		s.IsDropped, s.HasMoved = false, false
		s.needLoad("the table was dropped or left out, and is back")
	}

	old, next := s.Definition, r.Definition
	if old == next || next.IsProvisional {
		return nil
	}

	// A hash may have the type of the clear key, but the keys that were sent are not among the hashed ones.
	becomesHidden := t.task.hidesKey(old, s.HidingID) && !t.task.hidesKey(next, r.HidingID)

	fields := s.Fields.afterChange(&t.task.Spec, old, next)
	if (becomesHidden || !keepsKeys(old, next) || t.changesKeyBytes(next, fields)) && s.Sequence != 0 {
		// The deletes need the old schemas, which may not have been used yet.
		if err := t.task.prepareEvents(old, s.Fields); err != nil {
			return err
		}
		if err := t.task.prepareEvents(next, fields); err != nil {
			return fmt.Errorf("its key has changed, but its rows can't be sent with the new key, so consumers keep the "+
				"old rows: %w", err)
		}
		if err := t.removeAllRows(r.Millis); err != nil {
			return err
		}
		s.KeyLayout++
		s.needLoad("its key has changed")
	}

	for _, c := range old.Columns {
		if columnWithID(next, c.ID) == nil && !slices.Contains(s.DroppedColumns, c.Name) {
			s.DroppedColumns = append(slices.Clip(s.DroppedColumns), c.Name)
		}
	}

	if cause := whyRowsDiffer(old, next, s.DroppedColumns); cause != "" {
		t.wantLoad(cause)
	}
	if s.Load.Phase != noLoad && !old.RowSchema().Equal(next.RowSchema()) {
		s.needLoad("it was altered during its load")
	}

	t.warnOfDepartures(old, next)
	s.Definition, s.HidingID, s.Fields = next, r.HidingID, fields
	return nil
}

// ignores reports whether a record asks for rows that the consumers have chosen not to get.
func (t *table) ignores(r *streamformat.Record) bool {
	return r.IsOptional && t.task.Spec.SkipsInitialLoad && t.state.Load.Phase == noLoad
}

// rescope takes a record which says that only some rows differ in the next epoch.
func (t *table) rescope(r *streamformat.Record) {
	s := &t.state
	if t.ignores(r) {
		return
	}
	if s.Definition.Epoch != r.FormerEpoch {
		if r.Position.Compare(s.Position) > 0 && s.Definition.Epoch != r.Definition.Epoch {
			s.needLoad(r.Reason)
		}
		return
	}

	next := *s.Definition
	next.Epoch = r.Definition.Epoch
	s.Definition, s.Stale, s.Cause = &next, s.Stale.Union(r.Scope), cmp.Or(s.Cause, r.Reason)
	t.task.isUrgent = true

	switch {
	case len(next.Key) == 0:
		s.needLoad(r.Reason + ", and the whole table is resynced since it has no key")
	case s.Stale.IsWhole():
		s.needLoad(r.Reason + ", and the whole table is resynced since too many of its parts have changed")
	}
}

// codeShardRemoved is the same code as in the sinks that keep copies of tables.
const codeShardRemoved = "shard-removed"

// warnOfDepartures names the source tables that have left a merged table between two definitions.
func (t *table) warnOfDepartures(old, next *tablestream.Definition) {
	departed := next.Departures.After(old.Departures.Count)
	if departed == "" {
		return
	}

	t.task.status.Set(connectapi.Condition{
		Code:     codeShardRemoved,
		Subject:  connectapi.Subject{Topic: t.stream, Table: next.Name.String()},
		Severity: connectapi.SeverityWarning,
		Message: fmt.Sprintf("table %s has had the rows of %s, which the source has dropped or renamed, or which no rule "+
			"merges any more. A resync tells consumers to remove those rows", next.Name, departed),
	})
}

// prepareEvents registers the schemas for a definition, and returns an error if its events can't be sent (I7).
func (k *Task) prepareEvents(d *tablestream.Definition, fields fieldNames) error {
	e, err := newEnvelope(&k.Spec, d, fields)
	if err != nil {
		return err
	}
	if len(d.Key) > 0 {
		if err := convert.Prepare(k.work, k.KeyConverter, e.topic, e.key); err != nil {
			return err
		}
	}
	return convert.Prepare(k.work, k.ValueConverter, e.topic, e.value)
}

func columnWithID(d *tablestream.Definition, id string) *tablestream.Column {
	if i := slices.IndexFunc(d.Columns, func(c tablestream.Column) bool { return c.ID == id }); i >= 0 {
		return &d.Columns[i]
	}
	return nil
}

// whyRowsDiffer returns why rows that were sent with one definition are wrong under the next, or "".
func whyRowsDiffer(old, next *tablestream.Definition, dropped []string) string {
	if old.Epoch != next.Epoch {
		return "its rules or its stored values have changed"
	}

	for _, c := range next.Columns {
		switch was := columnWithID(old, c.ID); {
		case was == nil && (c.IsBackfilled || slices.Contains(dropped, c.Name)):
			return "its rows have got values in the new column " + c.Name
		case was == nil:
		case was.Name != c.Name:
			return "its column " + was.Name + " was renamed"
		case !keepsValues(was.Schema.Schema, c.Schema.Schema):
			return "its column " + c.Name + " has another type"
		}
	}
	return ""
}

// keepsKeys reports whether each encoded key of one definition means the same under the next.
func keepsKeys(old, next *tablestream.Definition) bool {
	return slices.EqualFunc(old.KeySchema().Fields(), next.KeySchema().Fields(), func(a, b connectapi.Field) bool {
		return a.Name == b.Name && a.Schema.Optional() == b.Schema.Optional() && keepsValues(a.Schema, b.Schema)
	})
}

// changesKeyBytes reports whether equal keys get other bytes in a Kafka topic, as with a wider type in a schema. Kafka partitions and
// compacts by those bytes, so the events of a row would lose their order, and no later tombstone would remove its old record.
func (t *table) changesKeyBytes(next *tablestream.Definition, fields fieldNames) bool {
	k := t.task
	if k.Spec.Follower != "" || !convert.DependsOnSchema(k.KeyConverter) {
		return false
	}

	before, oldErr := newEnvelope(&k.Spec, t.state.Definition, t.state.Fields)
	after, nextErr := newEnvelope(&k.Spec, next, fields)
	return oldErr == nil && nextErr == nil && !before.key.Equal(after.key) // an error is reported with the next event
}

var integers = []connectapi.Type{connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64}

// keepsValues reports whether the encoded values of one schema mean the same under the next.
func keepsValues(old, next *connectapi.Schema) bool {
	oldScale, _ := old.Parameter("scale")
	nextScale, _ := next.Parameter("scale")
	width := slices.Index(integers, old.Type())
	isWider := width >= 0 && width < slices.Index(integers, next.Type())

	return old.Name() == next.Name() && oldScale == nextScale && (old.Type() == next.Type() || isWider)
}
