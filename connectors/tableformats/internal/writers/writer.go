package writers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/buffers"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/schemas"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// Writer writes one table. It keeps only what it needs for each record, since a task may have thousands of tables.
type Writer struct {
	schemas.Planner
	set *Set

	// These are from the last version of the table that was loaded:
	uuid     uuid.UUID          // zero: it did not exist
	progress *progress.Progress // nil: it was not loaded yet
	spec     int
	hasGaps  bool // see gaps.go

	keys   map[string]*rows.Projection // of the layout, by the ids of their columns
	shapes map[shapeID]*shape
	Buffer *buffers.Buffer // nil: nothing waits

	addedFields map[keyAndRow]addedFields

	strayKeys        map[string]bool // by topic; see checkKey
	earlyDeletes     []earlyDelete
	earlyHold        *toolkit.Hold // of earlyDeletes; nil if there are none
	hasDeleteRecords bool          // see Event.MarksDeletes; it is that of the last record that was no tombstone

	hasCreated bool // this writer has created the table
	LastUse    time.Time
}

// write puts the change of a record into the buffer.
func (w *Writer) write(ctx context.Context, e *rowops.Event) error {
	if w.progress == nil {
		if _, err := w.load(ctx); err != nil {
			return err
		}
	}
	if !e.Row.IsNull() {
		w.hasDeleteRecords = e.MarksDeletes
	}
	if w.has(e) {
		return nil
	}

	w.watchColumns(e)
	s, err := w.shapeOf(ctx, e)
	switch {
	case err != nil:
		return err
	case w.uuid != uuid.Nil() && len(w.earlyDeletes) > 0:
		if err := w.writeEarlyDeletes(ctx); err != nil {
			return err
		}
		return w.write(ctx, e)
	case s.isIgnored && w.uuid == uuid.Nil() && e.Operation == rowops.DeleteRow && !w.isPlainTombstone(e):
		w.keepEarlyDelete(e)
		return nil
	case s.isIgnored:
		return w.noteGap(ctx, e)
	case s.err != nil:
		return w.refuse(ctx, s.err)
	}

	if w.Buffer != nil && !w.Buffer.Takes(&s.Form, e) {
		if err := w.commit(ctx); err != nil {
			return err
		}
		return w.write(ctx, e) // the commit may have found another schema
	}
	return w.explain(w.add(s, e))
}

// explain returns the error for a record that can't be added. The toolkit replaces a value that is beyond the limits of its column.
func (w *Writer) explain(err error) error {
	limits, isBeyond := rows.LimitsOf(err)
	if !isBeyond {
		return toolkit.Reject(err)
	}

	column, _, _ := strings.Cut(rows.ColumnOf(err), ".")
	unfit := &toolkit.UnfitError{Table: w.Name, Column: column, Limits: limits, Err: err}
	if limits.OnlyTimesOfDay {
		unfit.Advice = "To keep them, set iceberg.tables.time-type=micros, drop the table (penstock lake drop), " +
			"and reset the offsets"
	}
	return unfit
}

// refuse returns the error of a record. If a clash of types ends the task, it first commits the records before. They have the
// old type, and would give it to a new column when they are read again.
func (w *Writer) refuse(ctx context.Context, cause error) error {
	if _, isClash := errors.AsType[*rows.ClashError](cause); isClash && w.Buffer != nil && !w.Settings.SkipsFailures {
		if err := w.commit(ctx); err != nil {
			return err
		}
	}
	return toolkit.Reject(cause)
}

// has reports whether the table or the buffer has a record already.
func (w *Writer) has(e *rowops.Event) bool {
	if w.progress.Covers(e.Origin.TopicPartition(), e.Origin.Offset, e.Origin.History) {
		w.set.Conditions.Skipped(w.Name, e.Origin, w.progress.Of(e.Origin.TopicPartition()).Next)
		return true
	}
	if w.Buffer == nil {
		return false
	}

	span := w.Buffer.Spans[e.Origin.TopicPartition()]
	return span != nil && span.Covers(e.Origin.Offset, e.Origin.History)
}

func (w *Writer) add(s *shape, e *rowops.Event) (err error) {
	t := w.set
	switch {
	case e.Operation == rowops.TruncateTable:
		err = w.checkTruncation(e)
	case s.Key == nil && e.Operation != rowops.AppendRow && !e.IsInsert:
		err = errNoKey
	case s.isFromKey && e.Key.IsNull():
		err = errors.New("the record deletes a row, but its key is null")
	case s.isFromKey && len(w.IDColumns) > 0 && w.hasStrayKeys(e.Origin.Topic):
		if followsDelete := e.Row.IsNull() && (w.hasDeleteRecords || w.Source.Topic != ""); followsDelete {
			return nil
		}
		err = errStrayKey
	case s.isFromKey:
		t.key, err = s.converter.Convert(t.key[:0], e.Key)
	case e.Operation == rowops.DeleteRow:
		t.key, err = s.converter.Convert(t.key[:0], e.Row)
	default:
		t.row, err = s.converter.Convert(t.row[:0], e.Row)
		if err == nil && s.keyCheck != nil {
			t.key, err = s.keyCheck.Convert(t.key[:0], e.Row)
		}
	}
	if err != nil {
		return err
	}

	var lacks *buffers.LeftOut
	if e.Operation == rowops.UpsertRow && s.Key != nil {
		w.noteDroppedFields(s, e)
		t.key = s.Key.Apply(t.key[:0], t.row)
		if err := w.checkKey(s, e); err != nil {
			return err
		}
		if lacks = w.leftOutOf(s, e); lacks != nil && t.Settings.DeleteMode == "equality" {
			return errors.New("the source has left out a value, and the table's can only be kept with " +
				"iceberg.tables.delete-mode=position")
		}
	}

	if e.Operation == rowops.AppendRow {
		w.noteAppend(e)
	} else if s.Key == nil && e.IsInsert && !t.Conditions.HasWarned(w.Name, status.CodeNoKey) {
		t.Conditions.ShowOnce(w.Name, status.CodeNoKey,
			"table %s has no key, so it has rows twice if the source sends them again, as after a crash without "+
				"exactly.once.source.support, or with a new snapshot. Give it one with iceberg.tables.default-id-columns, "+
				"or message.key.columns in the source", w.Name)
	}

	if w.Buffer == nil {
		w.Buffer = buffers.New(&s.Form, t.NewHold(w.Name))
		t.FlushAt(w.Buffer.Since.Add(t.Settings.CommitInterval))
	}
	w.Buffer.Hold.Add(e.Origin)
	before := w.Buffer.Size
	w.Buffer.NoteKey(&s.Form, e)
	w.addToBuffer(s, e, lacks)
	t.Conditions.NoteSnapshot(w.Name, e)
	t.BufferedBytes += w.Buffer.Size - before
	return nil
}

var errNoKey = errors.New("the record changes or deletes a row, but has no key. " +
	"Set iceberg.tables.default-id-columns, or message.key.columns in the source. A key must be a struct, " +
	"so leave out the transform ExtractField$Key. To only add rows, set iceberg.tables.write-mode=append. " +
	"A pipeline (docs/pipelines/README.md) copies tables without a key")

// addToBuffer adds the row or the key that add has converted.
func (w *Writer) addToBuffer(s *shape, e *rowops.Event, lacks *buffers.LeftOut) {
	t := w.set
	switch {
	case e.Operation == rowops.TruncateTable:
		w.Buffer.Truncate(e)
	case e.Operation == rowops.DeleteRow:
		w.Buffer.Put(e, t.key, nil, nil)
	case e.Operation == rowops.AppendRow || s.Key == nil:
		w.Buffer.Append(e, t.row)
	default:
		if old := w.changedKey(s, e); old != nil {
			w.Buffer.Put(e, old, nil, nil)
		}
		w.Buffer.Put(e, t.key, t.row, lacks)
	}
}

// load returns the present version of the table, or nil if there never was one.
func (w *Writer) load(ctx context.Context) (*tables.Table, error) {
	t, err := w.set.Catalog.Load(ctx, w.Name, w.Branch)
	switch {
	case errors.Is(err, tables.ErrNoSuchTable) && w.uuid == uuid.Nil():
		w.progress = &progress.Progress{}
		return nil, nil
	case errors.Is(err, tables.ErrNoSuchTable):
		return nil, w.replacedError("dropped")
	case err != nil:
		return nil, err
	}
	return t, w.follow(t)
}

// replacedError is a data error, so that the worker does not start the task again by itself. It would create the table and go on.
func (w *Writer) replacedError(what string) error {
	return connectapi.DataError(fmt.Errorf("table %s was %s while it was being written. A restart of the task goes on "+
		"without its rows. %s", w.Name, what, w.Settings.HowToFillAgain(w.Name)))
}

// follow takes over what the writer needs from a version of the table, and drops the records that the table has.
func (w *Writer) follow(t *tables.Table) error {
	if id := uuid.UUID(t.Metadata().TableUUID()); w.uuid != uuid.Nil() && w.uuid != id {
		return w.replacedError("replaced by another one")
	}
	stored, err := progress.Read(t, w.Settings)
	if err != nil {
		return err
	}
	if err := w.checkNothingIsLost(stored); err != nil {
		return err
	}
	if err := w.dropCommitted(stored); err != nil {
		return err
	}
	if stored.IsRolledBack {
		w.set.Conditions.ShowOnce(w.Name, status.CodeRolledBack,
			"table %s was rolled back, and iceberg.tables.on-rollback is continue. It lacks the records that it has lost, "+
				"unless the offsets were reset", w.Name)
	}
	w.uuid, w.progress = uuid.UUID(t.Metadata().TableUUID()), stored
	w.hasGaps = t.Properties()[w.gapsProperty()] != ""

	source, spec := schemas.ReadSourceSchema(t, w.Settings), t.Metadata().DefaultPartitionSpec()
	if w.Layout == nil || w.Layout.Schema.ID != t.Schema().ID || w.spec != spec {
		w.Layout, w.spec = rows.NewLayout(t.Schema()), spec
		w.keys, w.shapes = map[string]*rows.Projection{}, map[shapeID]*shape{}
	}
	if source.Since != w.Source.Since || source.Table != w.Source.Table {
		clear(w.shapes)
	}
	w.Source = source
	return nil
}

// checkNothingIsLost returns an error if the table no longer has records that it had, as after it was restored from a backup.
func (w *Writer) checkNothingIsLost(stored *progress.Progress) error {
	if w.progress == nil || w.Settings.OnRollback != "fail" {
		return nil
	}

	for topic, positions := range w.progress.Topics {
		for partition, had := range positions {
			if !stored.Covers(connectapi.TopicPartition{Topic: topic, Partition: partition}, had.Next-1, had.History) {
				return progress.RollbackError(w.Name, w.progress)
			}
		}
	}
	return nil
}

// dropCommitted drops the records from the buffer that another task, or an attempt without an answer, has committed.
func (w *Writer) dropCommitted(stored *progress.Progress) error {
	if w.Buffer == nil {
		return nil
	}

	for tp, span := range w.Buffer.Spans {
		switch now := stored.Of(tp); {
		case now.History == span.History:
			w.Buffer.DropBelow(tp, now.Next)
		case now.Next > 0 && now.History != w.progress.Of(tp).History:
			return connectapi.NotConnectedError(fmt.Errorf("another task has written records of a newer topic %s into table %s",
				tp.Topic, w.Name))
		}
	}
	return nil
}

// dropBuffer forgets the buffer, after its commit or when nothing is left in it.
func (w *Writer) dropBuffer() {
	w.Buffer.Hold.Release()
	w.set.BufferedBytes -= w.Buffer.Size
	w.Buffer = nil
}

// lastKeyOf returns the key of the last changes from a topic, or "" if none had a key.
func (w *Writer) lastKeyOf(topic string) string {
	if w.Buffer != nil && w.Buffer.KeyOfTopic[topic] != "" {
		return w.Buffer.KeyOfTopic[topic]
	}
	return w.progress.Keys[topic].Key
}

// IsOnlyTopic reports whether neither the table nor the buffer has rows from other topics.
func (w *Writer) IsOnlyTopic(topic string) bool {
	isOther := func(tp connectapi.TopicPartition) bool { return tp.Topic != topic }
	return !w.progress.HasOtherTopicThan(topic) && !w.Buffer.HasPartition(isOther)
}

// HasWaitingRows reports whether there is a buffer.
func (w *Writer) HasWaitingRows() bool {
	return w.Buffer != nil
}
