package sink

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
)

const (
	maxSpools = 2 // of a task

	// A task's spools hold the rows of some batches, but no more than fits well into the backlog that a broker keeps.
	batchesInSpools = 3
	maxSpooledBytes = 192 << 20

	minSpoolLinger = 400 * time.Millisecond // how long a spool waits for more rows

	piecesPerBatch = 32 // rows go into a spool in such parts of Traits.BatchBytes
)

// spoolRows moves the rows in a table's buffer into a spool, if they are worth it. It reports whether they should be committed.
func (w *tableWriter) spoolRows(ctx context.Context) (isFull bool, err error) {
	b, batchBytes := w.buffer, w.traits.BatchBytes
	if b == nil || w.table.state.Load != nil || b.HasReceipts() || w.transactions.memberFor(w.table) != nil {
		return false, nil
	}
	if b.NewRowBytes() < max(batchBytes/piecesPerBatch, 1) {
		return false, nil
	}

	if b.Spool == nil {
		spooler := w.target.Spooler
		if spooler == nil || b.IsSpoolRefused || w.memory.spools >= maxSpools {
			return false, nil
		}
		if b.Spool, err = spooler.OpenSpool(ctx, w.table.encoder.Table); b.Spool == nil || err != nil {
			// The rows stay in the buffer. If the error lasts, the write of the buffer meets it and reports it.
			b.Spool, b.IsSpoolRefused = nil, true
			return false, nil
		}
		w.memory.spools++
	}

	if err := w.drainIntoSpool(ctx); errclass.Is(err, errclass.Refused) {
		return true, w.giveUpRows(err)
	} else if err != nil {
		return false, err
	}

	// A load is under way, and no barrier waits for a commit. So the commit is put off for as long as rows keep coming, which
	// makes fewer and larger files.
	if w.table.state.IsApplying() && w.table.state.Barrier == w.table.stored.Barrier {
		w.due = time.Now().Add(max(w.traits.Linger, minSpoolLinger))
		w.task.FlushAt(w.due)
	}
	w.status.noteChange()
	return b.SpooledBytes*w.memory.spools >= min(batchesInSpools*batchBytes, maxSpooledBytes), nil
}

// drainIntoSpool moves the rows of the buffer into the spool. None of its errors counts as one of the connection, after which
// the same call would be repeated. The spool may have a part of the rows, so the table must fail and read them again.
func (w *tableWriter) drainIntoSpool(ctx context.Context) error {
	b := w.buffer
	batches, err := b.Batches()
	if len(batches) == 0 || err != nil {
		return err
	}
	if err := b.Spool.Add(ctx, batches[0]); errclass.Is(err, errclass.Rejected|errclass.Pending) {
		return w.table.interpret(err)
	} else if err != nil {
		return errclass.Reclassify(0, err)
	}

	b.NoteSpooled()
	w.countBuffer()
	return nil
}

// commitSpool stores the spool, the buffer and the state.
func (w *tableWriter) commitSpool(ctx context.Context) error {
	if err := w.drainIntoSpool(ctx); err != nil {
		return err
	}
	w.buffer.IsSealed = true
	commit := func(ctx context.Context, s *replica.Step) error {
		return w.calls.overlap(ctx, func() error { return w.buffer.Spool.Commit(ctx, s) })
	}
	if err := w.table.store(ctx, w.table.state, replica.Step{Table: w.table.encoder.Table}, commit); err != nil {
		return err
	}

	w.task.Meter.Add(w.table.name.String(), replica.RowsMetric, int64(w.buffer.SpooledRows))
	return nil
}
