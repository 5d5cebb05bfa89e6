package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

const (
	// maxShapes bounds the shapes that a writer remembers. Records without a schema can have any number of them.
	maxShapes = 256

	// recheckInterval is how long records that do not fit fail without another look at the table. Its owner may alter it.
	recheckInterval = 5 * time.Second
)

// shapeID is what decides how a record becomes a row.
type shapeID struct {
	operation   operation
	row, key    *connectapi.Schema
	topic       string
	order       order // only set for records whose columns are not the source's present ones
	isTombstone bool
	followsKeys bool // only set for tombstones: records of the topic have changed rows by their key
}

// shape says how the records with one shapeID become rows.
type shape struct {
	layout    *rows.Layout
	spec      int
	key       *rows.Projection // nil: the records have none
	recordKey string           // see describeKey; empty for records that are appended, or whose key does not tell its types
	converter *rows.Converter  // makes a row, or for a delete a key
	keyCheck  *rows.Converter  // makes the key of a row, if that can fail for a row that converter takes
	ownKey    *rows.Converter  // makes the key from the record's key, if a delete would; see checkKey
	isFromKey bool             // the converter takes the record's key, not its row
	isIgnored bool             // the records change nothing
	err       error            // the records fail
	errTime   time.Time

	fields        []connectapi.Field // of the row that are written, with the names of their columns
	droppedFields []string           // of earlier events, whose columns were dropped or replaced since

	hasPresentColumns bool // the records have just the columns that the source's table has now, or say nothing of those
}

func (w *writer) shapeOf(ctx context.Context, e *event) (*shape, error) {
	id := shapeID{operation: e.operation, row: e.row.Schema(), key: e.key.Schema(), topic: e.origin.Topic, isTombstone: e.row.IsNull()}
	id.followsKeys = id.isTombstone && w.lastKeyOf(id.topic) != ""
	s := w.shapes[id]
	if s == nil || !s.hasPresentColumns {
		id.order = w.source.orderOf(e)
		s = w.shapes[id]
	}
	if s != nil && !w.isFromOtherTable(e) && (s.err == nil || time.Since(s.errTime) < recheckInterval) {
		return s, nil
	}

	s, err := w.newShape(ctx, e)
	if toolkit.IsRejection(err) {
		s = &shape{err: err, errTime: time.Now()}
	} else if err != nil {
		return nil, err
	}
	if e.operation != appendRow && !e.key.IsNull() && len(nullsOf(e.key.Schema())) == 0 {
		s.recordKey = describeKey(e.key.Schema())
	}
	if s.key != nil {
		w.noteChange(e)
	}

	// A table that is missing may be created by another task at any time.
	if w.uuid != uuid.Nil && !w.has(e) {
		w.remember(id, s, e)
	}
	return s, nil
}

// remember caches a shape. The order takes time to find out, so it is left out where it makes no difference.
func (w *writer) remember(id shapeID, s *shape, e *event) {
	id.order = w.source.orderOf(e)
	if s.hasPresentColumns {
		id.order = unknownOrder
	}

	if len(w.shapes) >= maxShapes {
		clear(w.shapes)
	}
	w.shapes[id] = s
}

// newShape finds out how a record becomes a row. It creates or alters the table if the record needs that.
func (w *writer) newShape(ctx context.Context, e *event) (*shape, error) {
	const maxSteps = 20 // other tasks may alter the table at the same time
	var alterErr error

	for range maxSteps {
		t, err := w.load(ctx)
		switch {
		case err != nil:
			return nil, err
		case w.has(e), t == nil && !e.canCreateTable():
			return &shape{isIgnored: true}, nil
		case t == nil:
			w.task.receipts.check(ctx, w.name)
			if err := w.create(ctx, e); err != nil {
				return nil, err
			}
			continue
		case w.isFromOtherTable(e):
			if err := w.noteSourceTable(ctx, t, e); err != nil {
				return nil, err
			}
			continue
		case e.operation == truncateTable:
			return &shape{layout: w.layout, spec: w.spec}, nil
		case e.operation == deleteRow && (e.row.IsNull() || !e.isWholeSchema):
			return w.shapeOfDelete(t, e)
		}

		a, err := w.planAlteration(t, e)
		switch {
		case err != nil:
			return nil, toolkit.Reject(err)
		case a.schema == nil && a.properties == nil:
			return w.shapeOfRow(t, e, a.fields)
		case w.buffer != nil:
			if err := w.commit(ctx); err != nil {
				return nil, err
			}
		default:
			if alterErr = t.Alter(ctx, a.schema, a.properties); alterErr == nil {
				w.task.status.altered(w.name, a, e)
			} else if later, err := t.Reload(ctx); err != nil || later.MetadataLocation() == t.MetadataLocation() {
				return nil, alterErr
			}
		}
	}
	return nil, errors.Join(fmt.Errorf("table %s is altered by others again and again", w.name), alterErr)
}

var errKeyDropped = errors.New("the source's table no longer has its key")

// shapeOfRow returns the shape of a record with a row, whose fields have these names in the table.
func (w *writer) shapeOfRow(t *tables.Table, e *event, fields []connectapi.Field) (_ *shape, err error) {
	s := &shape{layout: w.layout, spec: w.spec, fields: fields}
	s.hasPresentColumns = len(fields) == len(e.row.Schema().Fields()) &&
		(!e.isWholeSchema || slices.Equal(namesOf(e.row.Schema().Fields()), w.source.Columns))
	for _, f := range e.row.Schema().Fields() {
		if !slices.ContainsFunc(fields, func(kept connectapi.Field) bool { return kept.Index == f.Index }) {
			s.droppedFields = append(s.droppedFields, f.Name)
		}
	}

	if s.key, err = w.keyOf(t, e, fields); err != nil {
		return nil, toolkit.Reject(err)
	}
	if s.key != nil && e.key.IsNull() && !e.envelope.IsNull() && len(w.idColumns) == 0 && w.lastKeyOf(e.origin.Topic) != "" {
		return nil, toolkit.Reject(fmt.Errorf("%w (%s), so two rows could be taken for one. "+
			"If columns still identify a row, name them in iceberg.tables.default-id-columns", errKeyDropped, w.lastKeyOf(e.origin.Topic)))
	}

	if s.key != nil { // also for an upsert: a row without its key would replace all others that have none
		w.notePartialKey(e)
		if e.envelope.IsNull() && e.signOfChange != "" {
			w.noteChangingIDColumns(e)
		}
		if s.converter, err = w.structKeyConverter(s.key, e.row.Schema(), fields, nullsOf(e.key.Schema())); err != nil {
			return nil, toolkit.Reject(err)
		}
		if s.converter.ParsesKey {
			s.keyCheck = s.converter
		}
		s.ownKey, _ = w.keyConverter(s.key, e.key.Schema()) // without it, deletes go by their row
	}
	if e.operation != deleteRow {
		s.converter, err = rows.NewConverter(w.layout, e.row.Schema(), fields, w.task.settings.IgnoreCase)
		if err == nil && len(s.converter.LeftOut) > 0 {
			w.task.status.leftOut(w.name, s.converter.LeftOut, e)
		}
		return s, toolkit.Reject(w.withRemedy(err, t, e))
	}

	// The row of a delete may have only some of its values, but the record's key is whole.
	if s.ownKey != nil && len(w.idColumns) == 0 {
		s.converter, s.isFromKey = s.ownKey, true
	}
	return s, nil
}

// shapeOfDelete returns the shape of a tombstone, or of a delete that says nothing of the source's columns.
func (w *writer) shapeOfDelete(t *tables.Table, e *event) (_ *shape, err error) {
	isTombstone := e.row.IsNull()
	followsEnvelope := isTombstone && w.source.Topic != "" // the event before it has deleted the row, if the topic still has that
	if !followsEnvelope && w.isPlainTombstone(e) && w.lastKeyOf(e.origin.Topic) == "" {
		w.noteIgnoredTombstone(e)
		return &shape{isIgnored: true}, nil
	}

	s := &shape{layout: w.layout, spec: w.spec}
	if s.key, err = w.keyOf(t, e, nil); err == nil && s.key == nil {
		err = errNoKey
	}
	if err == nil && !isTombstone && len(w.idColumns) > 0 { // its key may be of other columns
		if s.converter, _ = w.keyConverter(s.key, e.row.Schema()); s.converter != nil {
			return s, nil
		}
	}
	if err == nil {
		s.converter, err = w.keyConverter(s.key, e.key.Schema())
		if s.isFromKey = err == nil; err != nil && !isTombstone {
			s.converter, err = w.keyConverter(s.key, e.row.Schema())
		}
	}

	if err != nil && followsEnvelope {
		return &shape{isIgnored: true}, nil
	}
	return s, toolkit.Reject(err)
}
