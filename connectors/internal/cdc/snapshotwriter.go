package cdc

import (
	"context"
	"slices"
	"time"
)

// Chunk is a part of a table in a consistent snapshot.
type Chunk struct {
	Job         *Job // as it was planned; the same pointer for all its chunks
	Table       *Table
	After, Last Bound // the last chunk has no upper bound

	rows int64 // that were passed on
}

// SnapshotTask is what a SnapshotWriter needs from its task.
type SnapshotTask struct {
	State    *SnapshotState // whose ConsistentJobs are done in their order
	Progress Progress
	Position string // in the log, for the status

	Source    func(table TableID, mark string) []byte // encodes the source block
	Flush     func(context.Context) error             // flushes with the offset
	OnJobDone func(Job)                               // may be nil
}

// SnapshotWriter makes the events for the rows of a consistent snapshot. It holds each row back until the next one
// comes, because the last row of a table, and of the snapshot, is marked as such.
type SnapshotWriter struct {
	task   SnapshotTask
	out    *Writer
	status *Status

	held      Row
	heldChunk *Chunk // nil if no row is held
	heldMark  string // unless the row turns out to be a last one

	ended []*Chunk // whose rows were all sent, except perhaps the held one

	// The source of an event is the same as that of the one before, unless its table or its mark is another.
	change     Change
	changeMark string
}

// NewSnapshotWriter returns the writer for a snapshot that starts or resumes now.
func NewSnapshotWriter(out *Writer, status *Status, task SnapshotTask) *SnapshotWriter {
	w := &SnapshotWriter{task: task, out: out, status: status}
	w.report()
	return w
}

// AddRow adds the next row.
func (w *SnapshotWriter) AddRow(ctx context.Context, c *Chunk, row *Row) error {
	mark := "true"
	switch {
	case w.heldChunk == nil:
		if c.After == nil {
			mark = "first"
		}
	case w.heldChunk.Job == c.Job:
		w.sendHeldRow(w.heldMark)
	default:
		if w.heldMark != "first" {
			w.heldMark = "last_in_data_collection"
		}
		w.sendHeldRow(w.heldMark)
		mark = "first_in_data_collection"
	}

	w.held.Data, w.held.Ends = append(w.held.Data[:0], row.Data...), append(w.held.Ends[:0], row.Ends...)
	w.heldChunk, w.heldMark = c, mark
	c.rows++

	if len(w.ended) > 0 {
		w.noteEndedChunks()
		w.report()
		return w.task.Flush(ctx)
	}
	if w.out.IsFull() {
		w.report()
	}
	return w.out.FlushIfFull(ctx)
}

// EndChunk is called after the last row of each chunk.
func (w *SnapshotWriter) EndChunk(c *Chunk) {
	w.ended = append(w.ended, c)
}

// Finish is called with the result of ReadChunks. It sends the last row, and returns the first error.
func (w *SnapshotWriter) Finish(ctx context.Context, readErr error) error {
	if readErr != nil {
		if w.heldChunk != nil && !slices.Contains(w.ended, w.heldChunk) {
			w.task.State.ConsistentJobs[0].WasCut = true
		}
		w.sendHeldRow("true")
		w.noteEndedChunks()
		return readErr
	}

	w.sendHeldRow("last")
	w.noteEndedChunks()
	w.report()
	w.out.NotifyOfSnapshot("COMPLETED", nil)

	progress := &w.task.Progress
	w.status.Log().Info("snapshot is done", "rows", progress.Rows, "seconds", time.Since(progress.Started).Seconds())
	return w.task.Flush(ctx)
}

func (w *SnapshotWriter) sendHeldRow(mark string) {
	if w.heldChunk == nil {
		return
	}

	if table := w.heldChunk.Table; w.change.Table != table || w.changeMark != mark {
		w.change = Change{Table: table, Operation: Read, After: &w.held, Source: w.task.Source(table.ID, mark)}
		w.changeMark = mark
	}

	w.out.AddChange(&w.change)
	w.task.Progress.Rows++
}

// noteEndedChunks moves the jobs in the offset after the chunks that have ended. None of their rows may be held.
func (w *SnapshotWriter) noteEndedChunks() {
	state := w.task.State
	for _, c := range w.ended {
		job := &state.ConsistentJobs[0]
		job.UseOrder(c.Job.Order)
		job.After = c.Last
		job.Rows += c.rows
		if c.Last != nil {
			continue
		}

		w.status.Log().Info("snapshot of a table is done", "table", job.Table.String(), "rows", job.Rows)
		w.out.NotifyOfSnapshot("TABLE_SCAN_COMPLETED", scanDetails(*job, JobSucceeded))
		if w.task.OnJobDone != nil {
			w.task.OnJobDone(*job)
		}
		state.ConsistentJobs = state.ConsistentJobs[1:]
	}
	w.ended = nil
}

func (w *SnapshotWriter) report() {
	metrics := map[string]float64{}
	activity := "snapshot: " + w.task.Progress.Describe(w.task.State.ConsistentJobs, metrics)
	w.status.Report(activity, w.task.Position, metrics)
}
