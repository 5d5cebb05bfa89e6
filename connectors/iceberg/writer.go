package iceberg

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// writer writes one table. It keeps only what it needs for each record, since a task may have thousands of tables.
type writer struct {
	task *task
	name string
	tableSettings

	// These are from the last version of the table that was loaded:
	uuid     uuid.UUID // zero: it did not exist
	progress *progress // nil: it was not loaded yet
	layout   *rows.Layout
	spec     int
	source   sourceSchema
	hasGaps  bool // see gaps.go

	keys   map[string]*rows.Projection // of the layout, by the ids of their columns
	shapes map[shapeID]*shape
	buffer *buffer // nil: nothing waits

	addedFields map[keyAndRow]addedFields

	strayKeys        map[string]bool // by topic; see checkKey
	earlyDeletes     []earlyDelete
	earlyHold        *toolkit.Hold // of earlyDeletes; nil if there are none
	hasDeleteRecords bool          // see event.marksDeletes; it is that of the last record that was no tombstone

	hasCreated bool // this writer has created the table
	lastUse    time.Time
}

// write puts the change of a record into the buffer.
func (w *writer) write(ctx context.Context, e *event) error {
	if w.progress == nil {
		if _, err := w.load(ctx); err != nil {
			return err
		}
	}
	if !e.row.IsNull() {
		w.hasDeleteRecords = e.marksDeletes
	}
	if w.has(e) {
		return nil
	}

	w.watchColumns(e)
	s, err := w.shapeOf(ctx, e)
	switch {
	case err != nil:
		return err
	case w.uuid != uuid.Nil && len(w.earlyDeletes) > 0:
		if err := w.writeEarlyDeletes(ctx); err != nil {
			return err
		}
		return w.write(ctx, e)
	case s.isIgnored && w.uuid == uuid.Nil && e.operation == deleteRow && !w.isPlainTombstone(e):
		w.keepEarlyDelete(e)
		return nil
	case s.isIgnored:
		return w.noteGap(ctx, e)
	case s.err != nil:
		return w.refuse(ctx, s.err)
	}

	if w.buffer != nil && !w.buffer.takes(s, e) {
		if err := w.commit(ctx); err != nil {
			return err
		}
		return w.write(ctx, e) // the commit may have found another schema
	}
	return w.explain(w.add(s, e))
}

// explain returns the error for a record that can't be added. The toolkit replaces a value that is beyond the limits of its column.
func (w *writer) explain(err error) error {
	limits, isBeyond := rows.LimitsOf(err)
	if !isBeyond {
		return toolkit.Reject(err)
	}

	column, _, _ := strings.Cut(rows.ColumnOf(err), ".")
	unfit := &toolkit.UnfitError{Table: w.name, Column: column, Limits: limits, Err: err}
	if limits.OnlyTimesOfDay {
		unfit.Advice = "To keep them, set iceberg.tables.time-type=micros, drop the table (penstock lake drop), and reset the offsets"
	}
	return unfit
}

// refuse returns the error of a record. If a clash of types ends the task, it first commits the records before. They have the
// old type, and would give it to a new column when they are read again.
func (w *writer) refuse(ctx context.Context, cause error) error {
	if _, isClash := errors.AsType[*rows.ClashError](cause); isClash && w.buffer != nil && !w.task.settings.skipsFailures {
		if err := w.commit(ctx); err != nil {
			return err
		}
	}
	return toolkit.Reject(cause)
}

// has reports whether the table or the buffer has a record already.
func (w *writer) has(e *event) bool {
	if w.progress.covers(e.partition(), e.origin.Offset, e.origin.History) {
		w.task.status.skip(w, e)
		return true
	}
	if w.buffer == nil {
		return false
	}

	span := w.buffer.spans[e.partition()]
	return span != nil && span.covers(e.origin.Offset, e.origin.History)
}

func (w *writer) add(s *shape, e *event) (err error) {
	t := w.task
	switch {
	case e.operation == truncateTable:
		err = w.checkTruncation(e)
	case s.key == nil && e.operation != appendRow && !e.isInsert:
		err = errNoKey
	case s.isFromKey && e.key.IsNull():
		err = errors.New("the record deletes a row, but its key is null")
	case s.isFromKey && len(w.idColumns) > 0 && w.hasStrayKeys(e.origin.Topic):
		if followsDelete := e.row.IsNull() && (w.hasDeleteRecords || w.source.Topic != ""); followsDelete {
			return nil
		}
		err = errStrayKey
	case s.isFromKey:
		t.key, err = s.converter.Convert(t.key[:0], e.key)
	case e.operation == deleteRow:
		t.key, err = s.converter.Convert(t.key[:0], e.row)
	default:
		t.row, err = s.converter.Convert(t.row[:0], e.row)
		if err == nil && s.keyCheck != nil {
			t.key, err = s.keyCheck.Convert(t.key[:0], e.row)
		}
	}
	if err != nil {
		return err
	}

	var lacks *leftOut
	if e.operation == upsertRow && s.key != nil {
		w.noteDroppedFields(s, e)
		t.key = s.key.Apply(t.key[:0], t.row)
		if err := w.checkKey(s, e); err != nil {
			return err
		}
		if lacks = w.leftOutOf(s, e); lacks != nil && t.settings.DeleteMode == "equality" {
			return errors.New("the source has left out a value, and the table's can only be kept with iceberg.tables.delete-mode=position")
		}
	}

	if e.operation == appendRow {
		w.noteAppend(e)
	} else if s.key == nil && e.isInsert && !t.status.hasWarned(w.name, codeNoKey) {
		t.status.showOnce(w.name, codeNoKey, "table %s has no key, so it has rows twice if the source sends them again, as "+
			"after a crash without exactly.once.source.support, or with a new snapshot. Give it one with "+
			"iceberg.tables.default-id-columns, or message.key.columns in the source", w.name)
	}

	if w.buffer == nil {
		w.buffer = newBuffer(s, t.NewHold(w.name))
		t.FlushAt(w.buffer.since.Add(t.settings.CommitInterval))
	}
	w.buffer.hold.Add(e.origin)
	before := w.buffer.size
	w.buffer.noteKey(s, e)
	w.addToBuffer(s, e, lacks)
	t.status.noteSnapshot(w.name, e)
	t.bufferedBytes += w.buffer.size - before
	return nil
}

var errNoKey = errors.New("the record changes or deletes a row, but has no key. " +
	"Set iceberg.tables.default-id-columns, or message.key.columns in the source. A key must be a struct, " +
	"so leave out the transform ExtractField$Key. To only add rows, set iceberg.tables.write-mode=append. " +
	"A pipeline (docs/pipelines.md) copies tables without a key")

// addToBuffer adds the row or the key that add has converted.
func (w *writer) addToBuffer(s *shape, e *event, lacks *leftOut) {
	t := w.task
	switch {
	case e.operation == truncateTable:
		w.buffer.truncate(e)
	case e.operation == deleteRow:
		w.buffer.put(e, t.key, nil, nil)
	case e.operation == appendRow || s.key == nil:
		w.buffer.append(e, t.row)
	default:
		if old := w.changedKey(s, e); old != nil {
			w.buffer.put(e, old, nil, nil)
		}
		w.buffer.put(e, t.key, t.row, lacks)
	}
}

// load returns the present version of the table, or nil if there never was one.
func (w *writer) load(ctx context.Context) (*tables.Table, error) {
	t, err := w.task.catalog.Load(ctx, w.name, w.branch)
	switch {
	case errors.Is(err, tables.ErrNoSuchTable) && w.uuid == uuid.Nil:
		w.progress = &progress{}
		return nil, nil
	case errors.Is(err, tables.ErrNoSuchTable):
		return nil, w.replacedError("dropped")
	case err != nil:
		return nil, err
	}
	return t, w.follow(t)
}

// replacedError is a data error, so that the worker does not start the task again by itself. It would create the table and go on.
func (w *writer) replacedError(what string) error {
	return connectapi.DataError(fmt.Errorf("table %s was %s while it was being written. A restart of the task goes on "+
		"without its rows. %s", w.name, what, w.task.settings.howToFillAgain(w.name)))
}

// follow takes over what the writer needs from a version of the table, and drops the records that the table has.
func (w *writer) follow(t *tables.Table) error {
	if id := t.Metadata().TableUUID(); w.uuid != uuid.Nil && w.uuid != id {
		return w.replacedError("replaced by another one")
	}
	stored, err := readProgress(t, w.task.settings)
	if err != nil {
		return err
	}
	if err := w.checkNothingIsLost(stored); err != nil {
		return err
	}
	if err := w.dropCommitted(stored); err != nil {
		return err
	}
	if stored.isRolledBack {
		w.task.status.showOnce(w.name, codeRolledBack, "table %s was rolled back, and iceberg.tables.on-rollback is continue. It lacks "+
			"the records that it has lost, unless the offsets were reset", w.name)
	}
	w.uuid, w.progress = t.Metadata().TableUUID(), stored
	w.hasGaps = t.Properties()[w.gapsProperty()] != ""

	source, spec := readSourceSchema(t, w.task.settings), t.Metadata().DefaultPartitionSpec()
	if w.layout == nil || w.layout.Schema.ID != t.Schema().ID || w.spec != spec {
		w.layout, w.spec = rows.NewLayout(t.Schema()), spec
		w.keys, w.shapes = map[string]*rows.Projection{}, map[shapeID]*shape{}
	}
	if source.Since != w.source.Since || source.table != w.source.table {
		clear(w.shapes)
	}
	w.source = source
	return nil
}

// checkNothingIsLost returns an error if the table no longer has records that it had, as after it was restored from a backup.
func (w *writer) checkNothingIsLost(stored *progress) error {
	if w.progress == nil || w.task.settings.OnRollback != "fail" {
		return nil
	}

	for topic, positions := range w.progress.Topics {
		for partition, had := range positions {
			if !stored.covers(connectapi.TopicPartition{Topic: topic, Partition: partition}, had.Next-1, had.History) {
				return rollbackError(w.name, w.progress)
			}
		}
	}
	return nil
}

// dropCommitted drops the records from the buffer that another task, or an attempt without an answer, has committed.
func (w *writer) dropCommitted(stored *progress) error {
	if w.buffer == nil {
		return nil
	}

	for tp, span := range w.buffer.spans {
		switch now := stored.of(tp); {
		case now.History == span.History:
			w.buffer.dropBelow(tp, now.Next)
		case now.Next > 0 && now.History != w.progress.of(tp).History:
			return connectapi.NotConnectedError(fmt.Errorf("another task has written records of a newer topic %s into table %s",
				tp.Topic, w.name))
		}
	}
	return nil
}

// dropBuffer forgets the buffer, after its commit or when nothing is left in it.
func (w *writer) dropBuffer() {
	w.buffer.hold.Release()
	w.task.bufferedBytes -= w.buffer.size
	w.buffer = nil
}
