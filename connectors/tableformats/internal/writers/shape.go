package writers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/buffers"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/schemas"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

const (
	// maxShapes bounds the shapes that a writer remembers. Records without a schema can have any number of them.
	maxShapes = 256

	// recheckInterval is how long records that do not fit fail without another look at the table. Its owner may alter it.
	recheckInterval = 5 * time.Second
)

// shapeID is what decides how a record becomes a row.
type shapeID struct {
	operation   rowops.Operation
	row, key    *connectapi.Schema
	topic       string
	order       schemas.Order // only set for records whose columns are not the source's present ones
	isTombstone bool
	followsKeys bool // only set for tombstones: records of the topic have changed rows by their key
}

// shape says how the records with one shapeID become rows.
type shape struct {
	buffers.Form
	converter *rows.Converter // makes a row, or for a delete a key
	keyCheck  *rows.Converter // makes the key of a row, if that can fail for a row that converter takes
	ownKey    *rows.Converter // makes the key from the record's key, if a delete would; see checkKey
	isFromKey bool            // the converter takes the record's key, not its row
	isIgnored bool            // the records change nothing
	err       error           // the records fail
	errTime   time.Time

	fields        []connectapi.Field // of the row that are written, with the names of their columns
	droppedFields []string           // of earlier events, whose columns were dropped or replaced since

	hasPresentColumns bool // the records have just the columns that the source's table has now, or say nothing of those
}

func (w *Writer) shapeOf(ctx context.Context, e *rowops.Event) (*shape, error) {
	id := shapeID{
		operation:   e.Operation,
		row:         e.Row.Schema(),
		key:         e.Key.Schema(),
		topic:       e.Origin.Topic,
		isTombstone: e.Row.IsNull(),
	}
	id.followsKeys = id.isTombstone && w.lastKeyOf(id.topic) != ""
	s := w.shapes[id]
	if s == nil || !s.hasPresentColumns {
		id.order = w.Source.OrderOf(e)
		s = w.shapes[id]
	}
	if s != nil && !w.IsFromOtherTable(e) && (s.err == nil || time.Since(s.errTime) < recheckInterval) {
		return s, nil
	}

	s, err := w.newShape(ctx, e)
	if toolkit.IsRejection(err) {
		s = &shape{err: err, errTime: time.Now()}
	} else if err != nil {
		return nil, err
	}
	if e.Operation != rowops.AppendRow && !e.Key.IsNull() && len(rowops.NullsOf(e.Key.Schema())) == 0 {
		s.RecordKey = rowops.DescribeKey(e.Key.Schema())
	}
	if s.Key != nil {
		w.noteChange(e)
	}

	// A table that is missing may be created by another task at any time.
	if w.uuid != uuid.Nil() && !w.has(e) {
		w.remember(id, s, e)
	}
	return s, nil
}

// remember caches a shape. The order takes time to find out, so it is left out where it makes no difference.
func (w *Writer) remember(id shapeID, s *shape, e *rowops.Event) {
	id.order = w.Source.OrderOf(e)
	if s.hasPresentColumns {
		id.order = schemas.UnknownOrder
	}

	if len(w.shapes) >= maxShapes {
		clear(w.shapes)
	}
	w.shapes[id] = s
}

// newShape finds out how a record becomes a row. It creates or alters the table if the record needs that.
func (w *Writer) newShape(ctx context.Context, e *rowops.Event) (*shape, error) {
	const maxSteps = 20 // other tasks may alter the table at the same time
	var alterErr error

	for range maxSteps {
		t, err := w.load(ctx)
		switch {
		case err != nil:
			return nil, err
		case w.has(e), t == nil && !e.CanCreateTable():
			return &shape{isIgnored: true}, nil
		case t == nil:
			w.set.receipts.Check(ctx, w.Name)
			if err := w.createTable(ctx, e); err != nil {
				return nil, err
			}
			continue
		case w.IsFromOtherTable(e):
			if err := w.NoteSourceTable(ctx, t, e); err != nil {
				return nil, err
			}
			continue
		case e.Operation == rowops.TruncateTable:
			return &shape{Form: w.presentForm()}, nil
		case e.Operation == rowops.DeleteRow && (e.Row.IsNull() || !e.IsWholeSchema):
			return w.shapeOfDelete(t, e)
		}

		a, err := w.PlanAlteration(t, e)
		switch {
		case err != nil:
			return nil, toolkit.Reject(err)
		case a.Schema == nil && a.Properties == nil:
			return w.shapeOfRow(t, e, a.Fields)
		case w.Buffer != nil:
			if err := w.commit(ctx); err != nil {
				return nil, err
			}
		default:
			if alterErr = t.Alter(ctx, a.Schema, a.Properties); alterErr == nil {
				w.noteAlteration(a, e)
			} else if later, err := t.Reload(ctx); err != nil || later.MetadataLocation() == t.MetadataLocation() {
				return nil, alterErr
			}
		}
	}
	return nil, errors.Join(fmt.Errorf("table %s is altered by others again and again", w.Name), alterErr)
}

// presentForm returns the form of the table's rows, without a key.
func (w *Writer) presentForm() buffers.Form {
	return buffers.Form{Layout: w.Layout, Spec: w.spec}
}

// createTable creates the table, and warns if that is in the middle of its topic.
func (w *Writer) createTable(ctx context.Context, e *rowops.Event) error {
	t, origin := w.set, e.Origin
	if err := w.Create(ctx, t.Catalog, e); err != nil {
		return err
	}
	w.hasCreated = true
	t.Host.Log().Info("created a table", "table", w.Name)

	hasOwnTopic := w.Settings.RouteField == ""
	if t.partitions[origin.TopicPartition()].Start > 0 && hasOwnTopic && !t.receipts.HasLost[w.Name] {
		t.Conditions.LacksEarlierRows(w.Name, origin.Topic,
			fmt.Sprintf("it was created at offset %d of topic %s", origin.Offset, origin.Topic))
	}
	return nil
}

// noteAlteration is called when the table was altered for an event.
func (w *Writer) noteAlteration(a schemas.Alteration, e *rowops.Event) {
	if a.Schema != nil {
		w.set.Host.Log().Info("changed the schema of a table", "table", w.Name, "schema", a.Schema.String())
	}
	w.set.Conditions.DoubtOlderRows(w.Name, a, e)
}

var errKeyDropped = errors.New("the source's table no longer has its key")

// shapeOfRow returns the shape of a record with a row, whose fields have these names in the table.
func (w *Writer) shapeOfRow(t *tables.Table, e *rowops.Event, fields []connectapi.Field) (_ *shape, err error) {
	s := &shape{Form: w.presentForm(), fields: fields}
	s.hasPresentColumns = len(fields) == len(e.Row.Schema().Fields()) &&
		(!e.IsWholeSchema || slices.Equal(rowops.NamesOf(e.Row.Schema().Fields()), w.Source.Columns))
	for _, f := range e.Row.Schema().Fields() {
		if !slices.ContainsFunc(fields, func(kept connectapi.Field) bool { return kept.Index == f.Index }) {
			s.droppedFields = append(s.droppedFields, f.Name)
		}
	}

	if s.Key, err = w.keyOf(t, e, fields); err != nil {
		return nil, toolkit.Reject(err)
	}
	if s.Key != nil && e.Key.IsNull() && !e.Envelope.IsNull() && len(w.IDColumns) == 0 && w.lastKeyOf(e.Origin.Topic) != "" {
		return nil, toolkit.Reject(fmt.Errorf("%w (%s), so two rows could be taken for one. If columns still identify a "+
			"row, name them in iceberg.tables.default-id-columns",
			errKeyDropped, w.lastKeyOf(e.Origin.Topic)))
	}

	if s.Key != nil { // also for an upsert: a row without its key would replace all others that have none
		w.notePartialKey(e)
		if e.Envelope.IsNull() && e.SignOfChange != "" {
			w.noteChangingIDColumns(e)
		}
		if s.converter, err = w.structKeyConverter(s.Key, e.Row.Schema(), fields, rowops.NullsOf(e.Key.Schema())); err != nil {
			return nil, toolkit.Reject(err)
		}
		if s.converter.ParsesKey {
			s.keyCheck = s.converter
		}
		s.ownKey, _ = w.keyConverter(s.Key, e.Key.Schema()) // without it, deletes go by their row
	}
	if e.Operation != rowops.DeleteRow {
		s.converter, err = rows.NewConverter(w.Layout, e.Row.Schema(), fields, w.Settings.IgnoreCase)
		if err == nil && len(s.converter.LeftOut) > 0 {
			w.set.Conditions.LeftOut(w.Name, s.converter.LeftOut, e)
		}
		return s, toolkit.Reject(w.WithRemedy(err, t, e))
	}

	// The row of a delete may have only some of its values, but the record's key is whole.
	if s.ownKey != nil && len(w.IDColumns) == 0 {
		s.converter, s.isFromKey = s.ownKey, true
	}
	return s, nil
}

// shapeOfDelete returns the shape of a tombstone, or of a delete that says nothing of the source's columns.
func (w *Writer) shapeOfDelete(t *tables.Table, e *rowops.Event) (_ *shape, err error) {
	isTombstone := e.Row.IsNull()
	followsEnvelope := isTombstone && w.Source.Topic != "" // the event before it has deleted the row, if the topic still has that
	if !followsEnvelope && w.isPlainTombstone(e) && w.lastKeyOf(e.Origin.Topic) == "" {
		w.noteIgnoredTombstone(e)
		return &shape{isIgnored: true}, nil
	}

	s := &shape{Form: w.presentForm()}
	if s.Key, err = w.keyOf(t, e, nil); err == nil && s.Key == nil {
		err = errNoKey
	}
	if err == nil && !isTombstone && len(w.IDColumns) > 0 { // its key may be of other columns
		if s.converter, _ = w.keyConverter(s.Key, e.Row.Schema()); s.converter != nil {
			return s, nil
		}
	}
	if err == nil {
		s.converter, err = w.keyConverter(s.Key, e.Key.Schema())
		if s.isFromKey = err == nil; err != nil && !isTombstone {
			s.converter, err = w.keyConverter(s.Key, e.Row.Schema())
		}
	}

	if err != nil && followsEnvelope {
		return &shape{isIgnored: true}, nil
	}
	return s, toolkit.Reject(err)
}

// leftOutOf returns the columns that the source has left out of an event, whose row add has converted.
func (w *Writer) leftOutOf(s *shape, e *rowops.Event) *buffers.LeftOut {
	found := w.set.placeholders.In(w.set.row)
	for _, name := range e.Unavailable {
		// A field may have another name in the table. One that is null in JSON without a schema is not among the fields.
		index := e.Row.Schema().FieldIndex(name)
		if i := slices.IndexFunc(s.fields, func(f connectapi.Field) bool { return f.Index == index }); i >= 0 {
			name = s.fields[i].Name
		} else if index >= 0 || e.HasSchema {
			continue
		}

		if i := slices.IndexFunc(s.Layout.Names(), func(column string) bool { return w.IsSameName(column, name) }); i >= 0 {
			found = found.With(i)
		}
	}
	return found
}
