package sink

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A load in ranges (package internal/pipeline/load) has two phases in the sink, Copying and Replaying (package follow).
//
// While writers store the ranges, the sink only notes which of them are done. The changes stay in the topic, since the sink commits
// no offset past the first of them. In a resync it also applies them to the old table, so that readers stay up to date.
//
// After the last range, the sink reads the topic again from the beginning of the load, and applies the changes to the new table.
// That is the replay. When it is back at the mark that has ended the ranges, the new table is exactly as far as the old one, and
// takes its place. So readers never go back in time.

// noteForReplay notes whether a record that comes during a round would change the loaded table. If none does, the topic need
// not be read again.
func (ld *loader) noteForReplay(r *streamformat.Record) {
	s := &ld.table.state
	if r.Ranges != nil || !s.TakesRanges() || s.Load.HasChanges {
		return
	}

	if loaded, _ := s.Loaded(); r.Kind != streamformat.Describe || !loaded.IsFor(r.Definition) {
		s.EditLoad(func(l *tablestate.RangeLoad) { l.HasChanges = true })
	}
}

// beginRanges prepares the table for the writers, who wait for the state that it stores.
func (ld *loader) beginRanges(ctx context.Context, offset int64, r *streamformat.Record) error {
	// A table that is current keeps taking changes during its load. One server's part of a merged table can't, since it has no
	// old table of its own.
	wasCurrent := ld.table.state.IsCurrent() && ld.catalog.shared == nil
	hasSameEpoch := ld.table.state.KeepsPastRows() && ld.table.state.Live.Epoch == r.Definition.Epoch
	next, err := ld.prepareLoad(ctx, r)
	if err != nil {
		return err
	}

	reached := next.Position
	if next.BeginRanges(r, offset, wasCurrent); hasSameEpoch {
		next.SkipRepeats(reached)
	}

	if !ld.loadsInPlace() {
		err := ld.schema.createOrStage(ctx, next, r)
		if errclass.Is(err, errclass.Blocked) && next.IsPrepared && !ld.table.state.KeepsPastRows() {
			return refusedLoadError{err}
		}
		return err
	}

	ld.table.state, ld.writer.isDirty = next, true
	if len(r.Definition.Key) == 0 {
		ld.table.state.EditLoad(func(l *tablestate.RangeLoad) {
			l.KeepsEarly, l.EarlyID = next.HasLoaded || next.Mode == replica.History, next.LastID
		})
		if next.Mode == replica.History {
			ld.table.state.LastID += tablestate.EarlyIDs
		}
	}
	if err := ld.writer.markGap(r); err != nil {
		return err
	}
	ld.table.state.EditLoad(func(l *tablestate.RangeLoad) {
		l.FirstID, l.MayOverlap = ld.table.state.LastID, next.Mode == replica.SoftDelete
	})
	return ld.writer.flush(ctx)
}

// abandonRanges ends the phase in which a table takes ranges, if it is in one, and makes it wait for another load.
//
// The modes soft_delete and history must not miss the changes that have waited, since those are their past rows. So for them it
// returns errRewound, and the record that has caused it comes again after those changes.
func (w *tableWriter) abandonRanges(cause string) error {
	if !w.table.state.TakesRanges() {
		return nil
	}
	if w.buffer.HasReceipts() {
		w.dropBuffer()
	}

	if w.isDirty = true; w.table.state.AbandonRanges(cause) {
		return errRewound
	}
	return nil
}

// takeRanges notes that some ranges are stored. If the target has to commit them, their receipt waits in the buffer.
func (ld *loader) takeRanges(ctx context.Context, mark *streamformat.RangeMark) error {
	s, receipt := &ld.table.state, mark.Receipts[ld.cfg.TargetName]

	// A restarted source may publish a range again, always in a mark of its own. Its rows must not be counted or committed
	// twice.
	if slices.ContainsFunc(mark.Ranges, s.Load.Done.Has) {
		return nil
	}

	if receipt.Attempt != s.Load.Attempt && min(receipt.Attempt, s.Load.Attempt) != 0 {
		return ld.writer.abandonRanges("somebody has dropped or replaced the target's table during its load")
	}

	if isWritten, err := ld.takeOriginals(receipt); !isWritten {
		return err
	}

	if receipt.Data != nil && ld.target.RangeCommitter == nil {
		if err := ld.takeRefusals(receipt.Data); err != nil || !s.TakesRanges() {
			return err
		}
		receipt.Data = nil
	}
	if receipt.Data != nil && !ld.writer.buffer.HasReceipts() {
		if err := ld.writer.flushRows(ctx); err != nil {
			return err
		}
		if err := ld.writer.openReceipts(); err != nil {
			return err
		}
	}
	if receipt.Data != nil {
		ld.writer.buffer.Receipts = append(ld.writer.buffer.Receipts, receipt.Data)
	}

	s.Rows += receipt.Rows
	s.MinRows += receipt.Rows
	s.HasValidDates = s.HasValidDates && !receipt.HasInvalidDates
	s.EditLoad(func(l *tablestate.RangeLoad) {
		l.Done, l.LastID = l.Done.With(mark.Ranges), max(l.LastID, receipt.LastID)
	})
	ld.task.Meter.Add(ld.table.name.String(), replica.RowsMetric, receipt.Rows)
	for _, c := range receipt.Replaced {
		ld.task.Status.Add(c)
	}
	return nil
}

// openReceipts gives the table a buffer for the receipts of its load.
func (w *tableWriter) openReceipts() error {
	loaded, isStaged := w.table.state.Loaded()
	l, err := w.table.newEncoder(w.table.name, loaded, isStaged)
	if err == nil {
		w.buffer, w.oldest = rowbuffer.NewBuffer(l), time.Now()
		w.buffer.MayOverlap = w.table.state.Load.MayOverlap && len(loaded.SourceKey) > 0
	}
	return err
}

// commitReceipts stores the ranges in the buffer, and the state.
func (w *tableWriter) commitReceipts(ctx context.Context) error {
	committer := w.target.RangeCommitter
	if committer == nil {
		return fmt.Errorf("%w: a writer has returned a receipt that this plugin can't commit", replica.ErrNeedsLoad)
	}

	b := w.buffer
	commit := func(ctx context.Context, s *replica.Step) error {
		return committer.CommitRanges(ctx, s, b.Receipts, b.MayOverlap)
	}
	return w.table.store(ctx, w.table.state, replica.Step{Table: b.Encoder.Table}, w.table.asWrite(true, commit))
}

// beginReplay ends a round of ranges. If changes have come meanwhile, it returns errRewound, so that they are read again.
func (ld *loader) beginReplay(ctx context.Context, offset int64, mark *streamformat.RangeMark) error {
	isLast := mark.Step == streamformat.StepEnd
	if isLast && ld.table.state.Load.Done.Count() != mark.Count {
		return ld.writer.abandonRanges("the topic lacks some ranges of its load")
	}

	if lacksRows, err := ld.table.lacksLoadedRows(ctx); err != nil {
		return err
	} else if lacksRows {
		return ld.writer.abandonRanges("somebody has removed rows from the target's table during its load")
	}

	// During the load of a scope, the table takes the changes outside the scope. Those must be stored before the replay, which
	// only applies the changes within the scope.
	if ld.table.state.LoadScope() != nil {
		if err := ld.writer.flushRows(ctx); err != nil || !ld.table.state.TakesRanges() {
			return err
		}
		if ld.table.state.NeedsLoad {
			return ld.writer.abandonRanges("")
		}
	}
	if err := ld.finishRanges(ctx, isLast); errclass.Is(err, errclass.Refused) {
		return ld.writer.giveUpRanges(err)
	} else if err != nil || !ld.table.state.TakesRanges() {
		return err
	}

	s, l := &ld.table.state, ld.table.state.Load
	s.BeginReplay(offset, mark)
	ld.writer.isDirty = true
	if err := ld.table.useShape(); err != nil {
		return err
	}

	if !l.HasChanges {
		return nil
	}
	s.Offset = l.Start
	return errRewound
}

// finishRanges does what has to precede the replay. It can be repeated.
func (ld *loader) finishRanges(ctx context.Context, isLast bool) error {
	l := ld.table.state.Load
	indexer := ld.target.Indexer
	replacesPart := ld.catalog.shared != nil && ld.table.state.Staged != nil
	sweeps := isLast && (ld.table.state.Mode == replica.SoftDelete && l.MayOverlap || replacesPart || ld.table.lacksStamps())

	// The receipts of a small first load are not flushed here. They are committed with the barrier that follows, which saves a
	// commit for each table.
	if indexer != nil || sweeps || l.HasChanges || ld.table.state.Staged != nil || !isLast {
		if err := ld.writer.flushRows(ctx); err != nil || !ld.table.state.TakesRanges() {
			return err
		}
	}
	if indexer == nil && !sweeps {
		return nil
	}

	shape, isStaged := ld.table.state.Loaded()
	loaded, err := ld.table.newEncoder(ld.table.name, shape, isStaged)
	if err != nil {
		return err
	}
	step := replica.Step{Table: loaded.Table}

	if indexer != nil {
		end := ld.table.asLongStep(func(ctx context.Context, s *replica.Step) error { return indexer.EndRanges(ctx, s, isLast) })
		if isLast {
			end = ld.calls.grouped(&replica.Call{Kind: replica.CallEndRanges}, end)
		}
		err = ld.table.store(ctx, ld.table.state, step, end)
	}

	// The rows of earlier loads are swept before the replay. Otherwise a delete without a key could remove an old row in the
	// place of the equal row that was just loaded.
	if sweeps && err == nil {
		err = ld.table.sweep(ctx, ld.table.state, ld.table.state.Generation)
	}
	return err
}

// giveUpRanges makes a table wait for another load, after an error of the table that is being loaded. The changes that have
// waited are not lost: a table with past rows returns errRewound to read them again.
func (w *tableWriter) giveUpRanges(cause error) error {
	isSpoiled, feed := w.table.state.HasLoad(), w.table.state.Feed
	err := w.abandonRanges("")

	// The buffer has changes for the old table, which the error does not concern. So the buffer and the feed are kept.
	if w.table.state.IsFeeding() {
		w.table.state.FailLoad(cause, isSpoiled)
		w.table.state.Feed = feed
		return err
	}

	w.dropBuffer()
	w.table.state.FailLoad(cause, isSpoiled)
	return err
}

// beginRound ends a replay, and begins the next round of the load.
func (ld *loader) beginRound(ctx context.Context, offset int64) error {
	if err := ld.writer.flushRows(ctx); err != nil || !ld.table.state.IsApplying() {
		return err
	}

	ld.table.state.BeginRound(offset)
	ld.writer.isDirty = true
	if err := ld.table.useShape(); err != nil {
		return err
	}
	return ld.writer.flush(ctx)
}

// describeLoad returns what a load in ranges is doing, for the status.
func (ld *loader) describeLoad(s *tablestate.State) string {
	p := load.Progress{Rows: s.Rows, Ranges: s.Load.Done.Count(), WhyLoaded: s.WhyLoaded}
	if !s.TakesRanges() {
		p.Cause = "it applies the changes that have come during its load"
	}
	if topic := ld.table.topic; topic != nil && topic.isBusy() && topic.work.isLong {
		p.Cause = "the target is working on it, for example to build an index or to swap it in"
	}
	return load.EncodeProgress(p)
}
