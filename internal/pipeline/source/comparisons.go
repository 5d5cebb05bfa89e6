package source

import (
	"context"
	"errors"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// This file serves the worker that resyncs a table by comparing it. The scheduler keeps the comparisons beside its loads.
//
// A key for which the stream has sent a whole row or a delete is right in the target from then on. It is "settled", and needs no
// repair even if the scans have found it to differ. An update without its unchanged TOAST values settles nothing, since the row
// that it meets may be outdated.

func (s *scanSession) handleComparisons() {
	comparisons.List.Handle(s.Router, s.listComparisons)
	comparisons.Watch.Handle(s.Router, s.watchSettled)
	comparisons.Check.Handle(s.Router, s.sendCheck)
	comparisons.Settled.Handle(s.Router, s.findSettled)
	comparisons.Repair.Handle(s.Router, s.repairCompared)
	comparisons.Note.Handle(s.Router, s.noteCompared)
	comparisons.NoteFailure.Handle(s.Router, s.noteComparisonFailure)
	comparisons.End.Handle(s.Router, s.endComparison)
}

// showComparisons asks the worker to carry out the comparisons that have begun.
func (st *StatusTable) showComparisons() {
	if !st.scheduler.Comparisons.HasAny() {
		st.status.Clear(comparisons.CodeComparing, connectapi.Subject{})
		return
	}

	st.status.Set(connectapi.Condition{
		Code:     comparisons.CodeComparing,
		Severity: connectapi.SeverityInfo,
		Message: "some tables are resynced by a comparison with the source. They get new changes meanwhile, and may still have " +
			"outdated rows",
	})
}

// noteWholeRow notes the key of a change in the watches of comparisons, if the change settles it.
func (s *tableStream) noteWholeRow(c *streamformat.Change) {
	if len(s.wholeRows) == 0 || len(c.Unavailable) > 0 {
		return
	}

	s.wholeRows = slices.DeleteFunc(s.wholeRows, func(w *watch) bool { return w.hasEnded.Load() })
	for _, w := range s.wholeRows {
		w.tryToNote(s.definition, c) // a key that is not noted counts as differing
	}
}

// listComparisons fails during an outage, so that the worker makes no attempts that would fail too.
func (s *scanSession) listComparisons(context.Context, requests.None) (comparisons.Comparisons, error) {
	all := s.engine.scheduler.Comparisons.List()
	if outage := s.engine.requests.outage.Load(); outage != nil {
		return comparisons.Comparisons{}, *outage
	}
	return comparisons.Comparisons{All: all}, nil
}

var errNoTable = errors.New("the session has no table")

func (s *scanSession) watchSettled(ctx context.Context, _ requests.None) (none requests.None, err error) {
	if s.definition == nil {
		return none, errNoTable
	}

	s.settled.end()
	s.settled, err = s.beginWatchIn(ctx, func(stream *tableStream) *[]*watch { return &stream.wholeRows })
	return none, err
}

// checkCompared returns an error unless the session's table has a comparison with a generation.
func (s *scanSession) checkCompared(generation int64) error {
	if !s.engine.scheduler.Comparisons.Has(s.topic, generation) {
		return tablescan.ErrChanged
	}
	return nil
}

func (s *scanSession) sendCheck(ctx context.Context, b comparisons.Barrier) (comparisons.Barrier, error) {
	e := s.engine
	afterDocuments := request{needsEnd: true, drainedTopic: s.topic}
	return onStream(ctx, s, afterDocuments, func(ctx context.Context, _ Log, stream *tableStream) (comparisons.Barrier, error) {
		header, isCompared := e.scheduler.Comparisons.CheckMark(s.topic, b.Generation)
		if !isCompared || stream.awaitsSnapshot { // a scan could miss the rows of transactions that only the snapshot waits for
			return b, tablescan.ErrChanged
		}

		stream.ownBarrier = max(b.Number, stream.ownBarrier+1, e.state.AskedBarrier+1)
		header.Position, header.Barrier = e.out.position(describeSlot), stream.ownBarrier
		e.out.send(stream, header, nil)
		return comparisons.Barrier{Number: header.Barrier}, e.outbox.Flush(ctx)
	})
}

func (s *scanSession) findSettled(ctx context.Context, r comparisons.Keys) (comparisons.Indexes, error) {
	w := s.settled
	return onStream(ctx, s, atEndOfLog, func(context.Context, Log, *tableStream) (found comparisons.Indexes, _ error) {
		for i, key := range r.Keys {
			if w != nil && w.has(key) {
				found.Indexes = append(found.Indexes, i)
			}
		}
		return found, s.checkCompared(r.Generation)
	})
}

// repairCompared handles [comparisons.Repair]. A key that changes while it is read is tried again, unless that change settles it.
func (s *scanSession) repairCompared(ctx context.Context, r comparisons.Keys) (left comparisons.Indexes, _ error) {
	const rounds = 5
	if s.settled == nil {
		return left, errors.New("the session watches no keys")
	}

	isRepaired := make(map[tablescan.Tuple]bool, len(r.Keys)) // it lacks the keys that are to be tried
	isDecided := func(key tablescan.Tuple) bool { _, exists := isRepaired[key]; return exists }
	keys := slices.Clone(r.Keys)
	for round := 0; round < rounds && len(keys) > 0; round++ {
		outcomes, err := s.repairOnce(ctx, r, keys)
		if err != nil {
			return left, s.classify(s.failForRow(ctx, err))
		}
		maps.Copy(isRepaired, outcomes)
		keys = slices.DeleteFunc(keys, isDecided)
	}

	for i, key := range r.Keys {
		if !isRepaired[key] {
			left.Indexes = append(left.Indexes, i)
		}
	}
	return left, nil
}

// failForRow fails a table that is compared if an error is about one of its rows, as a load would. That ends the comparison,
// whose further attempts would meet the same row. It returns the error.
func (s *scanSession) failForRow(ctx context.Context, err error) error {
	_, isTooLarge := errors.AsType[*tableread.LargeRowError](err)
	if !isTooLarge && !rules.IsFailure(err) || !s.engine.scheduler.Comparisons.MayBeCompared(s.topic) {
		return err
	}

	_, _ = onStream(ctx, s, atOnce, func(_ context.Context, _ Log, stream *tableStream) (none struct{}, _ error) {
		s.engine.streams.fail(stream, err, "")
		return none, nil
	}) // a table that has stopped or changed meanwhile has no comparison to end
	return err
}

// repairOnce returns true for those of some keys that it has repaired or that are settled, and false for those that it can't
// repair. It leaves out the keys that have changed while they were read.
func (s *scanSession) repairOnce(ctx context.Context, r comparisons.Keys, keys []tablescan.Tuple) (map[tablescan.Tuple]bool, error) {
	e, settled := s.engine, s.settled
	outcomes := map[tablescan.Tuple]bool{} // it belongs to the task's goroutine until the last request has returned without an error

	request := &reads.Request{Keys: keys, AvoidsLookups: r.AvoidsLookups, Query: reads.Query{RowsPerSecond: r.RowsPerSecond}}
	err := s.readForRepair(ctx, request, func(ctx context.Context, stream *tableStream, unchanged []tablescan.Tuple, rows repairedRows) error {
		err := s.checkCompared(r.Generation)
		unchanged = slices.DeleteFunc(unchanged, settled.has)
		e.Cascades.NoteRepaired(e.Cascades, stream.route.Topic, unchanged)

		for _, key := range unchanged {
			if isMissed := r.Existing && rows[key].Row == nil; isMissed || err != nil {
				outcomes[key] = false
			} else {
				outcomes[key], err = e.changes.addRepair(ctx, stream, key, rows[key], r.Generation)
			}
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	return onStream(ctx, s, atOnce, func(context.Context, Log, *tableStream) (map[tablescan.Tuple]bool, error) {
		for _, key := range keys {
			if settled.has(key) {
				outcomes[key] = true
			}
		}
		return outcomes, nil
	})
}

func (s *scanSession) noteCompared(ctx context.Context, c comparisons.Comparison) (requests.None, error) {
	return onStream(ctx, s, atOnce, func(context.Context, Log, *tableStream) (none requests.None, _ error) {
		s.engine.scheduler.Comparisons.NoteProgress(c.Generation, c.Progress)
		return none, s.checkCompared(c.Generation)
	})
}

func (s *scanSession) noteComparisonFailure(ctx context.Context, f comparisons.Failure) (requests.None, error) {
	e := s.engine
	return onTask(ctx, e, atOnce, func(context.Context, Log) (none requests.None, _ error) {
		e.scheduler.Comparisons.NoteFailure(f)
		e.Statuses.noteOutdated()
		return none, nil
	})
}

func (s *scanSession) endComparison(ctx context.Context, o comparisons.Outcome) (requests.None, error) {
	e := s.engine
	return onTask(ctx, e, atOnce, func(ctx context.Context, log Log) (none requests.None, _ error) {
		loader, hasRanges := e.loads.loader.(*RangeLoader)
		if !hasRanges {
			return none, nil
		}

		e.scheduler.Comparisons.End(o, scheduledStream{loader, log})
		if err := e.streams.describeChanged(ctx); err != nil {
			return none, err
		}
		e.Statuses.noteOutdated()
		return none, e.outbox.Flush(ctx)
	})
}
