package source

import (
	"context"
	"errors"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/calls"
	"github.com/penstockio/penstock/internal/pipeline/calls/comparisons"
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
	comparisons.End.Handle(s.Router, s.endComparison)
}

// showComparisons asks the worker to carry out the comparisons that have begun.
func (st *StatusTable) showComparisons() {
	if !st.scheduler.HasComparisons() {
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
func (s *tableStream) noteWholeRow(c *tablestream.Change) {
	if len(s.wholeRows) == 0 || len(c.Unavailable) > 0 {
		return
	}

	s.wholeRows = slices.DeleteFunc(s.wholeRows, func(w *watch) bool { return w.hasEnded.Load() })
	for _, w := range s.wholeRows {
		w.tryToNote(s.definition, c) // a key that is not noted only gets a repair that it does not need
	}
}

func (s *scanSession) listComparisons(context.Context, calls.None) (comparisons.Comparisons, error) {
	return comparisons.Comparisons{All: s.engine.scheduler.ListComparisons()}, nil
}

var errNoTable = errors.New("the session has no table")

func (s *scanSession) watchSettled(ctx context.Context, _ calls.None) (none calls.None, err error) {
	if s.definition == nil {
		return none, errNoTable
	}

	s.settled.end()
	s.settled, err = s.beginWatchIn(ctx, func(stream *tableStream) *[]*watch { return &stream.wholeRows })
	return none, err
}

// checkCompared returns an error unless the session's table has a comparison with a generation.
func (s *scanSession) checkCompared(generation int64) error {
	if _, isCompared := s.engine.scheduler.CheckMark(s.topic, generation); !isCompared {
		return tablescan.ErrChanged
	}
	return nil
}

func (s *scanSession) sendCheck(ctx context.Context, b comparisons.Barrier) (comparisons.Barrier, error) {
	e := s.engine
	afterDocuments := request{needsEnd: true, drainedTopic: s.topic}
	return onStream(ctx, s, afterDocuments, func(ctx context.Context, _ Log, stream *tableStream) (comparisons.Barrier, error) {
		header, isCompared := e.scheduler.CheckMark(s.topic, b.Generation)
		if !isCompared {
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

	isOpen := make(map[tablescan.Tuple]bool, len(r.Keys))
	for _, key := range r.Keys {
		isOpen[key] = true
	}
	isClosed := func(key tablescan.Tuple) bool { return !isOpen[key] }

	for round := 0; round < rounds && len(isOpen) > 0; round++ {
		request := &tablescan.Request{Keys: slices.DeleteFunc(slices.Clone(r.Keys), isClosed), AvoidsLookups: r.AvoidsLookups}
		repaired, err := s.repairOnce(ctx, r, request)
		if err != nil {
			return left, err
		}
		for _, key := range repaired {
			delete(isOpen, key)
		}
	}

	for i, key := range r.Keys {
		if isOpen[key] {
			left.Indexes = append(left.Indexes, i)
		}
	}
	return left, nil
}

// repairOnce returns the keys of a request that it has repaired, or that are settled.
func (s *scanSession) repairOnce(ctx context.Context, r comparisons.Keys, request *tablescan.Request) ([]tablescan.Tuple, error) {
	e, settled := s.engine, s.settled
	var repaired []tablescan.Tuple // belongs to the task's goroutine until the last request has returned without an error
	err := s.readForRepair(ctx, request, func(ctx context.Context, stream *tableStream, keys []tablescan.Tuple, rows repairedRows) error {
		if err := s.checkCompared(r.Generation); err != nil {
			return err
		}

		keys = slices.DeleteFunc(keys, func(key tablescan.Tuple) bool { return settled.has(key) || r.Existing && rows[key].Row == nil })
		e.Cascades.NoteRepaired(e.Cascades, stream.route.Topic, keys)
		for _, key := range keys {
			if isAdded, err := e.changes.addRepair(ctx, stream, key, rows[key], r.Generation); err != nil {
				return err
			} else if isAdded {
				repaired = append(repaired, key)
			}
		}
		return nil
	})
	if err != nil {
		return nil, s.classify(err)
	}

	return onStream(ctx, s, atOnce, func(context.Context, Log, *tableStream) ([]tablescan.Tuple, error) {
		isUnsettled := func(key tablescan.Tuple) bool { return !settled.has(key) }
		return append(repaired, slices.DeleteFunc(request.Keys, isUnsettled)...), nil
	})
}

func (s *scanSession) noteCompared(ctx context.Context, c comparisons.Comparison) (calls.None, error) {
	return onStream(ctx, s, atOnce, func(context.Context, Log, *tableStream) (none calls.None, _ error) {
		s.engine.scheduler.NoteCompared(c.Generation, c.Progress)
		return none, s.checkCompared(c.Generation)
	})
}

func (s *scanSession) endComparison(ctx context.Context, o comparisons.Outcome) (calls.None, error) {
	e := s.engine
	return onTask(ctx, e, atOnce, func(ctx context.Context, log Log) (none calls.None, _ error) {
		loader, hasRanges := e.loads.loader.(*RangeLoader)
		if !hasRanges {
			return none, nil
		}

		e.scheduler.EndComparison(o, scheduledStream{loader, log})
		if err := e.streams.describeChanged(ctx); err != nil {
			return none, err
		}
		e.Statuses.markOutdated()
		return none, e.outbox.Flush(ctx)
	})
}
