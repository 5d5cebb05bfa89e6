package cdc

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// snapshotWriter makes the events for the rows of a consistent snapshot. It holds each row back until the next one
// comes, because the last row of a table, and of the snapshot, is marked as such.
type snapshotWriter struct {
	driver   *Driver
	progress progress

	held      sourcedb.Row
	heldTable *sourcedb.Table
	heldChunk *plannedChunk // nil if no row is held
	heldMark  string        // unless the row turns out to be a last one

	ended []*plannedChunk // whose rows were all sent, except perhaps the held one

	// The source of an event is the same as that of the one before, unless its table or its mark is another.
	change     sourcedb.Change
	changeMark string
}

// newSnapshotWriter returns the writer for a snapshot that starts or resumes now.
func newSnapshotWriter(d *Driver, p progress) *snapshotWriter {
	w := &snapshotWriter{driver: d, progress: p}
	w.report()
	return w
}

// addRow adds the next row.
func (w *snapshotWriter) addRow(ctx context.Context, c *plannedChunk, t *sourcedb.Table, row *sourcedb.Row) error {
	mark := "true"
	switch {
	case w.heldChunk == nil:
		if c.After == nil {
			mark = "first"
		}
	case w.heldChunk.job == c.job:
		w.sendHeldRow(w.heldMark)
	default:
		if w.heldMark != "first" {
			w.heldMark = "last_in_data_collection"
		}
		w.sendHeldRow(w.heldMark)
		mark = "first_in_data_collection"
	}

	w.truncateIfDue(c)
	w.held.Data, w.held.Ends = append(w.held.Data[:0], row.Data...), append(w.held.Ends[:0], row.Ends...)
	w.heldChunk, w.heldTable, w.heldMark = c, t, mark
	c.rows++

	if len(w.ended) > 0 {
		w.noteEndedChunks()
		w.report()
		return w.driver.out.Flush(ctx)
	}
	if w.driver.out.IsFull() {
		w.report()
	}
	return w.driver.out.FlushIfFull(ctx)
}

func (w *snapshotWriter) endChunk(_ context.Context, c *plannedChunk) error {
	w.truncateIfDue(c)
	w.ended = append(w.ended, c)
	return nil
}

// truncateIfDue begins a table that is replaced. A user has asked for that, so skipped.operations does not apply. A job that starts
// again truncates again, which keeps a table without a key from getting rows twice.
func (w *snapshotWriter) truncateIfDue(c *plannedChunk) {
	if c.job.Replaces && c.After == nil && c.rows == 0 {
		source := w.driver.db.SnapshotSource(c.job.Table, "false")
		w.driver.out.addEvent(&sourcedb.Change{Table: c.table, Operation: sourcedb.Truncate, Source: source}, nil)
	}
}

// finish is called with the result of readChunks. It sends the last row, and returns the first error.
func (w *snapshotWriter) finish(ctx context.Context, readErr error) error {
	if readErr != nil {
		if w.heldChunk != nil && !slices.Contains(w.ended, w.heldChunk) {
			w.driver.state.ConsistentJobs[0].WasCut = true
		}
		w.sendHeldRow("true")
		w.noteEndedChunks()
		return readErr
	}

	w.sendHeldRow("last")
	w.noteEndedChunks()
	w.report()
	w.driver.out.notifyOfSnapshot("COMPLETED", nil)

	w.driver.status.log.Info("snapshot is done", "rows", w.progress.rows, "seconds", time.Since(w.progress.started).Seconds())
	return w.driver.out.Flush(ctx)
}

func (w *snapshotWriter) sendHeldRow(mark string) {
	if w.heldChunk == nil {
		return
	}

	if table := w.heldTable; w.change.Table != table || w.changeMark != mark {
		w.change = sourcedb.Change{Table: table, Operation: sourcedb.Read, After: &w.held, Source: w.driver.db.SnapshotSource(table.ID, mark)}
		w.changeMark = mark
	}

	w.driver.out.addChange(&w.change)
	w.progress.rows++
}

// noteEndedChunks moves the jobs in the offset after the chunks that have ended. None of their rows may be held.
func (w *snapshotWriter) noteEndedChunks() {
	state := w.driver.state
	for _, c := range w.ended {
		job := &state.ConsistentJobs[0]
		job.UseOrder(c.job.Order)
		job.After = c.Last
		job.Rows += c.rows
		if c.Last != nil {
			continue
		}

		w.driver.status.log.Info("snapshot of a table is done", "table", job.Table.String(), "rows", job.Rows)
		w.driver.out.notifyOfSnapshot("TABLE_SCAN_COMPLETED", scanDetails(*job, jobSucceeded))
		w.driver.noteJobDone(*job)
		state.ConsistentJobs = state.ConsistentJobs[1:]
	}
	w.ended = nil
}

func (w *snapshotWriter) report() {
	metrics := map[string]float64{}
	activity := "snapshot: " + w.progress.describe(w.driver.state.ConsistentJobs, metrics)
	w.driver.status.report(activity, w.driver.db.Position(), metrics)
}
