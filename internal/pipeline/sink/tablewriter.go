package sink

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/pace"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// tableWriter buffers the rows of a table, writes them, and handles those that the target refuses.
type tableWriter struct {
	*setup
	calls        *caller
	status       *reporter
	memory       *memory
	pacer        *pacer
	task         *table.Task
	waiting      waitingDecisions
	transactions *transactions // nil unless the task keeps transactions whole

	table *storedTable

	buffer  *rowbuffer.Buffer // nil: no row waits
	counted int               // how much of the buffer's size is counted in memory.bufferedBytes
	hidden  []int             // the columns whose values in the present record must not be written
	index   hashIndex
	keys    keyCheck

	oldBuffer *rowbuffer.Buffer // has the changes of buffer for the old table, if both tables are fed (rebuilds.go); or nil

	isDirty bool              // the table's state differs from the stored one
	due     time.Time         // when the state is to be stored; zero if it is not dirty
	oldest  time.Time         // of the changes in the buffer
	lag     time.Duration     // at the last commit
	shown   *tablestate.State // what the status shows while the stored state is only the guard of a write; otherwise nil

	// These are for pacing.go.
	pace         *pace.Table // nil if the table's commits are not measured
	shownCommits connectapi.TableCommits
	shownFiles   connectapi.TableFiles

	// These are for idle.go.
	isIdle      bool      // only the offset and the barrier differ from the stored state, and need not be stored yet
	idleSince   time.Time // of the first record that is not stored
	idleBarrier int64     // the last that the table has answered without a commit
}

// flush stores the buffer and the state.
func (w *tableWriter) flush(ctx context.Context) error {
	if err := w.writeOldBuffer(ctx); err != nil {
		return err
	}

	err := w.writeMeasured(ctx)
	if tooMany, isTooMany := errors.AsType[tooManyError](err); isTooMany || errclass.Is(err, errclass.Refused) {
		if err := w.giveUpBuffer(ctx, err); err != nil {
			return err
		}
		if isTooMany && !w.table.state.TakesRanges() {
			w.table.awaitCorrections(tooMany.rows)
		}
		err = w.writeBuffer(ctx)
	}
	if err != nil {
		return err
	}

	if w.buffer != nil && !w.buffer.HasReceipts() {
		w.lag = max(time.Since(w.oldest), 0)
	}
	w.dropBuffer()
	w.isDirty, w.isIdle, w.due = false, false, time.Time{}
	return nil
}

// giveUpBuffer handles a refusal of the buffer. If it returns nil, the table waits for a load, and its buffer is empty.
func (w *tableWriter) giveUpBuffer(ctx context.Context, cause error) error {
	switch {
	case w.table.state.IsFeeding() && !w.buffer.HasReceipts():
		return w.giveUpRows(cause)
	case w.buffer.HasReceipts(), !w.table.state.KeepsPastRows() && !w.table.state.IsFollowing():
		return w.giveUpRanges(cause)
	case w.table.state.NeedsEachChange() && errclass.Is(cause, errclass.NeedsLoad):
		return w.noteDamage(ctx, cause)
	}
	return w.giveUpRows(cause)
}

// flushRows stores the buffer, if it has rows.
func (w *tableWriter) flushRows(ctx context.Context) error {
	if w.buffer == nil {
		return nil
	}
	return w.flush(ctx)
}

func (w *tableWriter) writeBuffer(ctx context.Context) error {
	switch {
	case w.table.encoder == nil:
		// The target has no table yet. There is nowhere to store a state, and no rows that it would describe.
		w.table.stored = w.table.state
		w.status.noteChange()
		return nil
	case w.buffer == nil && w.table.state.TakesRanges() && reflect.DeepEqual(w.table.state, w.table.stored):
		// The step that has begun the load, Create or Stage, has stored this very state.
		return nil
	case w.buffer == nil:
		return w.table.write(ctx, w.table.state, nil)
	case w.buffer.Spool != nil:
		return w.commitSpool(ctx)
	case w.buffer.HasReceipts():
		return w.commitReceipts(ctx)
	}

	if err := w.checkKeys(ctx); err != nil {
		return err
	}
	if err := w.findRows(ctx); err != nil {
		return err
	}
	if err := w.table.storeClock(ctx); err != nil {
		return err
	}

	// Rows without a key are deleted by their values. If this write were interrupted and repeated, it would delete further
	// equal rows. So a guard is stored first, which has the table loaded after an interruption.
	if w.buffer.DeletesRows && !w.traits.HasAtomicWrites {
		guarded, unguarded := w.table.stored, w.table.stored
		w.shown = &unguarded
		defer func() { w.shown = nil; w.status.noteChange() }()
		guarded.NeedLoad("a write of the target's table was interrupted")
		if err := w.table.write(ctx, guarded, nil); err != nil {
			return err
		}
	}

	batches, err := w.buffer.Batches()
	if err != nil {
		return err
	}
	for _, b := range batches {
		b.ReplacesByKey = w.table.state.IsOnlyCopy
	}
	w.table.state.MinRows = minRowsAfter(w.table.state.MinRows, batches)
	if err := w.writeBatches(ctx, batches); err != nil {
		return err
	}
	for _, b := range batches {
		metric := replica.RowsMetric
		if b.Op == replica.Delete {
			metric = replica.DeletesMetric
		}
		w.task.Meter.Add(w.table.name.String(), metric, int64(len(b.Rows)))
	}
	return nil
}

func (w *tableWriter) dropBuffer() {
	if b := w.buffer; b != nil {
		if b.Spool != nil {
			b.Spool.Close()
			w.memory.spools--
		}
		w.memory.spareData = b.Recycle(w.memory.spareData)
	}

	if w.pace != nil {
		w.pace.Forget()
	}
	w.uncountBuffer()
	w.buffer, w.oldBuffer = nil, nil
	w.keys.forgetInserts()
}

// uncountBuffer takes the buffer out of the task's memory, which other tables can then use.
func (w *tableWriter) uncountBuffer() {
	w.memory.bufferedBytes, w.counted = w.memory.bufferedBytes-w.counted, 0
}

// fill adds the rows of a record to the buffer.
func (w *tableWriter) fill(r *streamformat.Record, add func(*rowbuffer.Builder, *streamformat.Record) error) error {
	return w.fillWith(w.table.encoder, r, add)
}

// fillWith is like fill. It needs a buffer that is empty or has the rows of an encoder.
func (w *tableWriter) fillWith(e *rowbuffer.Encoder, r *streamformat.Record, add func(*rowbuffer.Builder, *streamformat.Record) error) error {
	if w.buffer == nil {
		w.buffer, w.oldest = rowbuffer.NewBuffer(e), r.Time()
		w.buffer.Stamp = w.table.nextStamp()

		// A large record is likely to be followed by more, so this buffer gets the task's spare memory.
		if len(r.Data) >= streamformat.BlockBytes/4 {
			w.buffer.Reuse(w.memory.spareData)
			w.memory.spareData = nil
		}
	}
	if err := add(w.builder(), r); errors.Is(err, rowbuffer.ErrLacksOriginals) {
		return err
	} else if err != nil {
		return w.giveUpRows(err)
	}
	w.countBuffer()
	return nil
}

func (w *tableWriter) countBuffer() {
	size := w.buffer.Size()
	if w.oldBuffer != nil {
		size += w.oldBuffer.Size()
	}
	w.memory.bufferedBytes, w.counted = w.memory.bufferedBytes+size-w.counted, size
}

// builder returns what adds rows to the buffer.
func (w *tableWriter) builder() *rowbuffer.Builder {
	builder := w.table.newBuilder(w.buffer)
	builder.Hidden = w.hidden

	// During a load or a comparison, the target's row may differ from the source's old row, and an update has to repair it.
	s := &w.table.state
	builder.NotesUnchanged = w.traits.SkipsUnchanged && s.IsCurrent() && !s.HasLoad() && !s.IsComparing
	return builder
}

// removeRows removes all rows of a mirror, or marks them as deleted.
func (w *tableWriter) removeRows(ctx context.Context, next tablestate.State) error {
	ctx, err := w.transactions.forRows(ctx, w.table, true)
	switch {
	case err != nil:
		return err
	case next.Mode == replica.SoftDelete:
		return w.table.sweep(ctx, next, 0)
	case replica.TransactionOf(ctx) == nil:
		if err := w.table.guard(ctx); err != nil {
			return err
		}
	}
	next.LeftOut.Live, next.MinRows = nil, 0
	return w.unlessLoadIsNeeded(w.table.change(ctx, next, nil, w.target.Truncate))
}

// findRows deletes the older rows that the buffer only knows by their hashes.
func (w *tableWriter) findRows(ctx context.Context) error {
	wanted := w.buffer.WantedHashes()
	if wanted == nil {
		return nil
	}
	ctx, err := w.transactions.forRows(ctx, w.table, true)
	if err != nil {
		return err
	}

	found, err := w.find(ctx, wanted)
	if err != nil && replica.TransactionOf(ctx) != nil {
		err = abort(err)
	}
	if err != nil {
		return fmt.Errorf("finding the rows to delete: %w", err)
	}

	// A target without atomic writes may have rows of this buffer from an earlier attempt. The buffer deals with its own rows,
	// so only those up to the stored number may be deleted.
	for hash, ids := range found {
		found[hash] = slices.DeleteFunc(ids, func(id int64) bool { return id > w.table.stored.LastID })
	}
	w.findLeftOut(found, wanted)
	return w.builder().DeleteFound(found)
}

// unlessLoadIsNeeded returns the error of a step, unless a load gets past it. The table then waits for one.
func (w *tableWriter) unlessLoadIsNeeded(err error) error {
	if !errclass.Is(err, errclass.Refused) {
		return err
	}
	return w.giveUpRows(err)
}
