package table

import (
	"context"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// flush is a buffer on its way into the target. A task has at most one.
//
// For an [Encoder], another goroutine makes the first attempt while the task fills the next buffer. It stops at the first error.
// The task's own goroutine writes whatever is left, since only that may fail records and suspend partitions.
type flush struct {
	table  *targetTable
	buffer *buffer
	done   chan struct{} // closed when the first attempt has ended; nil if there is none

	isDurable     bool
	err           error // of the first attempt
	rows, deletes int64 // that the target has taken
}

// isRunning reports whether the first attempt is under way. The flush may be nil.
func (f *flush) isRunning() bool {
	return f != nil && f.done != nil && !wait.IsClosed(f.done)
}

// wait waits for the end of the first attempt. The flush may be nil.
func (f *flush) wait(ctx context.Context) error {
	if !f.isRunning() {
		return nil
	}

	select {
	case <-f.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Flush writes the buffers that are due, or all.
func (w *targetWriter) Flush(ctx context.Context, all bool) error {
	defer func() {
		w.task.Meter.SetByTable(lagMetric, w.task.Lags())
		w.task.Meter.Set(bufferedMetric, float64(w.bufferedBytes))
	}()

	for _, table := range w.tables {
		if table.buffer == nil {
			continue
		}
		if !all && time.Now().Before(table.buffer.due) {
			w.task.FlushAt(table.buffer.due)
		} else if err := w.beginFlush(ctx, table); err != nil {
			return err
		}
	}

	if !all && w.flushing.isRunning() { // its end asks for another commit
		return nil
	}
	return w.endFlush(ctx)
}

// beginFlush ends the flush before, and begins that of a table's buffer, if it has one.
func (w *targetWriter) beginFlush(ctx context.Context, table *targetTable) error {
	if table.buffer == nil {
		return nil
	}
	if err := w.endFlush(ctx); err != nil {
		return err
	}

	f := &flush{table: table, buffer: table.buffer}
	w.flushing, w.bufferedBytes, table.buffer = f, w.bufferedBytes-f.buffer.size, nil
	w.dropStopped(f.buffer)
	if w.encoder == nil {
		return w.endFlush(ctx)
	}

	done := make(chan struct{})
	f.done = done
	go func() {
		f.err = w.write(w.background, f, nil)
		close(done)
		w.task.Host.RequestCommit()
	}()
	return nil
}

// endFlush makes the changes of the present flush durable, or gives them up. After an error it can be called again.
func (w *targetWriter) endFlush(ctx context.Context) error {
	const slowAfter = 3 * time.Second
	f := w.flushing
	if f == nil {
		return nil
	}
	defer w.task.Meter.IfSlow(slowAfter, func() string { return "the target to write table " + f.table.name })()
	if err := f.wait(ctx); err != nil {
		return err
	}

	// An outage goes to the worker first, which waits before it calls again. After any other error the rest is written at once.
	err := f.err
	f.err = nil
	if isOutage := err != nil && mayPass(err); !f.isDurable && !isOutage {
		err = w.write(ctx, f, w.task)
	}

	w.count(f)
	if err != nil {
		clear(f.table.layouts) // somebody may have altered or dropped the table
		if err := w.task.Abandon(f.buffer.hold, ofTable(f.table.name, err)); err != nil {
			return err
		}
	}

	f.buffer.hold.Release()
	w.flushing, w.spare = nil, f.buffer
	w.dropStopped(f.table.buffer)
	return nil
}

// dropStopped drops the entries behind a failed record, which will come again. The buffer may be nil.
func (w *targetWriter) dropStopped(b *buffer) {
	if b != nil && w.task.hasStops() {
		b.drop(w.task.IsStoppedAt)
	}
}

func (w *targetWriter) count(f *flush) {
	if f.rows > 0 {
		w.task.Meter.Add(f.table.name, rowsMetric, f.rows)
	}
	if f.deletes > 0 {
		w.task.Meter.Add(f.table.name, deletesMetric, f.deletes)
	}
	f.rows, f.deletes = 0, 0
}

// write makes the entries of a buffer durable, and fails the rejected records in the task. The first attempt passes no task, since
// it runs on another goroutine, and so returns a rejection as its error.
func (w *targetWriter) write(ctx context.Context, f *flush, task *Task) (err error) {
	b := f.buffer
	if encoded := b.encoded; encoded != nil {
		b.encoded = nil
		if err = encoded.Commit(ctx); err == nil {
			f.isDurable, f.rows, f.deletes = true, encoded.rows, encoded.deletes
		}
		return err
	}

	for err == nil && b.applied < len(b.entries) {
		err = w.applyUpTo(ctx, f, b.endOfRun(), task)
	}
	isDiscarded := err != nil && !IsRejection(err)
	if err == nil {
		err = w.commit(ctx, f.table.name)
		isDiscarded = err != nil
	}

	if _, isCommitter := w.target.(Committer); isCommitter && isDiscarded {
		b.applied = 0
	}
	f.isDurable = err == nil
	return err
}

// applyUpTo applies the entries before end. If the target rejects them, it goes on with their halves in order (I2), until the
// entry at fault is alone.
func (w *targetWriter) applyUpTo(ctx context.Context, f *flush, end int, task *Task) error {
	isSkipped := func(o connectapi.Origin) bool { return task != nil && task.IsStoppedAt(o) }
	b := f.buffer

	var err error
	for _, batch := range b.batches(f.table.name, end, isSkipped) {
		if err = w.target.Apply(ctx, batch); err != nil {
			break
		}
		if batch.Op == Delete {
			f.deletes += int64(len(batch.Rows))
		} else {
			f.rows += int64(len(batch.Rows))
		}
	}

	switch {
	case err == nil:
	case !IsRejection(err) || task == nil:
		return err
	case end == b.applied+1:
		task.Fail(b.recordAt(b.applied), ofTable(f.table.name, err))
	default:
		if err := w.applyUpTo(ctx, f, (b.applied+end)/2, task); err != nil {
			return err
		}
		return w.applyUpTo(ctx, f, end, task)
	}

	b.applied = end
	return nil
}

func (w *targetWriter) commit(ctx context.Context, name string) error {
	if committer, isCommitter := w.target.(Committer); isCommitter {
		return committer.Commit(ctx, name)
	}
	return nil
}
