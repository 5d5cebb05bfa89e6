package tablestate

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// This file converts a stored state to and from that of the state machine (package follow), and adds to each of its transitions
// what only a replica stores. A transition calls those of the parts that it concerns. The callers run the steps of the target, and store the
// state with those.

// Phase returns where the table stands in its loads.
func (s *State) Phase() follow.Phase {
	switch {
	case s.Load != nil && s.Load.End == 0:
		return follow.Copying
	case s.IsLoading && s.IsAwaitingSwap:
		return follow.AwaitingSwap
	case s.IsLoading && s.Load != nil:
		return follow.Replaying
	case s.IsLoading:
		return follow.InBlocks
	case s.NeedsLoad, s.Stale != nil:
		return follow.AwaitingLoad
	}
	return follow.Streaming
}

// Progress returns the state of the state machine, without its Target.
func (s *State) Progress() follow.State {
	p := follow.State{
		MindsGaps:  s.HasLoaded && (s.Mode != replica.Mirror || s.IsWayBack),
		Offset:     s.Offset,
		Position:   s.Position,
		Barrier:    s.Barrier,
		IsDropped:  s.IsDropped,
		Phase:      s.Phase(),
		Generation: s.Generation,

		IsComparing: s.IsComparing,
	}
	if l := s.Load; l != nil {
		p.Round = follow.Round{Number: l.Round, Start: l.Start, From: l.From, End: l.End}
	}
	return p
}

// setProgress stores the result of a transition, apart from NeedsLoad.
func (s *State) setProgress(p follow.State) {
	s.Position, s.IsDropped = p.Position, p.IsDropped
	s.enterPhase(p)
	s.IsComparing, s.MayCompare = p.IsComparing, false
}

// HasLoad reports whether a load has begun and has not ended.
func (s *State) HasLoad() bool { return s.Phase() >= follow.Copying }

// TakesRanges reports whether writers are storing the ranges of a load.
func (s *State) TakesRanges() bool { return s.Phase() == follow.Copying }

// IsApplying reports whether the records of the topic go to a table whose load has not ended.
func (s *State) IsApplying() bool { return s.Phase() >= follow.Replaying }

// IsStaging reports whether changes are written to the staging table.
func (s *State) IsStaging() bool {
	return s.Staged != nil && (!s.TakesRanges() || s.Live == nil) && !s.IsFeeding()
}

// Current returns the shape of the table that changes are written to, or nil if there is none.
func (s *State) Current() *shapes.Shape {
	if s.IsStaging() {
		return s.Staged
	}
	return s.Live
}

// IsFollowing reports whether changes are written. A mirror that waits for a load does not need them, while the other
// modes keep them as past rows. While writers store ranges, only an old table beside a staging table gets them.
// An adopted table skips the changes before its load, since its former owner may already have written them.
func (s *State) IsFollowing() bool {
	if s.TakesRanges() {
		return s.Staged != nil && s.Live != nil && !s.NeedsLoad
	}
	if s.NeedsLoad {
		return s.NeedsEachChange() && s.Staged == nil && !s.SkipsChanges
	}
	return s.Current() != nil
}

// IsCurrent reports whether the table that readers see has all changes that it has taken.
func (s *State) IsCurrent() bool {
	return s.IsFollowing() && !s.NeedsLoad && !s.IsLoading && !s.IsDropped && s.Stale == nil && s.LoadScope() == nil
}

// Loaded returns the shape of the table that a load fills, and whether that is the staging table.
func (s *State) Loaded() (_ *shapes.Shape, isStaged bool) {
	if s.Staged != nil {
		return s.Staged, true
	}
	return s.Live, false
}

// BeginLoad forgets the last load, for the one that the record at the state's offset begins.
func (s *State) BeginLoad(r *streamformat.Record) {
	s.Load, s.Scopes = nil, Scopes{HasValidDates: r.SendsOriginals}
	s.LeftOut = LeftOut{Live: s.LeftOut.Live}
	s.setProgress(s.Progress().BeginLoad(s.Offset, r))

	s.Loading.begin(r)
	s.Resync.begin(r.Reason)
	s.resumeChanges(s.Mode, r.Millis)
	s.MovedTo = ""
}

// BeginRanges begins a load in ranges at the mark with an offset. An old table that was current goes on taking the changes.
func (s *State) BeginRanges(r *streamformat.Record, offset int64, wasCurrent bool) {
	position, isOutdated := s.Position, !wasCurrent || s.IsRejected
	s.Offset = offset
	s.BeginLoad(r)
	s.Load.FirstID, s.Load.Attempt = s.LastID, int64(rand.Uint32())
	s.Offset, s.NeedsLoad = offset+1, isOutdated

	// The old table keeps its own position. A restarted source may have begun the load at an earlier one, and the old table
	// would then apply changes a second time.
	if s.Feed.IsOn || wasCurrent && s.Mode == replica.Mirror {
		s.Position = position
	}
}

// SkipRepeats follows BeginRanges for a table with past rows, which has the changes up to a position.
//
// A source that is restarted may begin a load at its last offset, and then repeat those changes. The replay must skip them, or they
// would become past rows again. The ranges are read after the changes were first sent, so they have their effect. Only positions of
// the same epoch are compared, since a source that has lost its state may count from the start.
func (s *State) SkipRepeats(reached streamformat.Position) {
	if reached.Compare(s.Position) > 0 {
		s.Position = reached
		s.EditLoad(func(l *RangeLoad) { l.From = reached })
	}
}

// BeginReplay ends a round of ranges at the mark with an offset, and goes back to the position at which the round has begun.
func (s *State) BeginReplay(offset int64, mark *streamformat.RangeMark) {
	if s.Feed.IsOn {
		s.Feed.Reached = s.Position
	}
	s.setProgress(s.Progress().BeginReplay(offset))
	l := s.Load // setProgress has made a new copy, which may be changed
	l.WasOutdated = s.NeedsLoad
	s.Resync.withdraw()

	s.LastID = max(s.LastID, l.LastID)

	// Further rounds follow, whose rows must come before all changes in a history. So the changes get numbers above all that
	// the load can use.
	if mark.Step != streamformat.StepEnd && s.Mode == replica.History {
		s.LastID = max(s.LastID, l.FirstID+idsPerLoad)
	}
	switch {
	case mark.Snapshot.Compare(l.From) <= 0:
	case l.KeepsEarly:
		l.Snapshot = mark.Snapshot
	default:
		s.Position = mark.Snapshot
	}
}

// BeginRound ends a replay at the mark with an offset, and lets the writers store further ranges.
func (s *State) BeginRound(offset int64) {
	s.setProgress(s.Progress().BeginRound(offset))
	s.NeedsLoad, s.Offset = s.Load.WasOutdated, offset+1
	s.EditLoad(func(l *RangeLoad) { l.HasChanges, l.MayOverlap = false, s.Mode != replica.History })
}

// RefuseSwap notes that the table has refused the rows of its staging table.
func (s *State) RefuseSwap(cause error) {
	s.awaitSwap()
	s.Cause = fmt.Sprintf("%.800s. Remove the obstacle in the target, or correct the row in the source", cause)
}

// HoldSwap notes that the sink itself holds the swap back. See [State.IsHeld].
func (s *State) HoldSwap() {
	s.awaitSwap()
	s.Cause = ""
}

// ForgetRanges drops the load of a table that takes ranges. Writers may have stored rows that were not published, so
// later rows get numbers above all that those can have. After the load of a scope, only that scope needs another.
func (s *State) ForgetRanges(cause string) {
	scope := s.Load.Scope
	s.LastID = max(s.LastID, s.Load.FirstID+(s.Load.Done.Count()+load.MaxOpenRanges)*IDsPerRange)
	s.setProgress(s.Progress().AbandonLoad())
	switch {
	case s.IsFeeding():
		// The old table already needs a load, and has missed no change, so its state stays.
	case scope == nil:
		s.NeedLoad(cause)
	default:
		s.Stale, s.Staged = s.Stale.Union(scope), nil
	}
}

// AbandonRanges is like ForgetRanges. A table with past rows also goes back to the changes that have waited for the ranges.
func (s *State) AbandonRanges(cause string) (isRewound bool) {
	l := s.Load
	s.ForgetRanges(cause)
	if isRewound = s.KeepsPastRows() && s.Staged == nil && l.HasChanges; isRewound {
		s.Offset, s.Position = l.Start, l.From
	}
	return isRewound
}

// NeedLoad notes that the table which gets the changes needs a load. The first cause stays. It ends the present load, unless
// that takes ranges: its replay will then meet the same cause if that concerns the new table too.
func (s *State) NeedLoad(cause string) {
	s.Feed.IsIntact = false
	s.setProgress(s.Progress().NeedLoad())
	s.Resync.request(cause)
}

// EndLoad notes that a load has ended, and with it any gap that it has marked.
func (s *State) EndLoad() {
	s.setProgress(s.Progress().EndLoad())

	s.Loading.end()
	s.Resync.end()
	s.Comparison.end()
	s.closeGap()
	s.Feed = RebuildFeed{}

	if s.Stale != nil {
		s.Cause = "some of its partitions or shards have changed during its load"
	}
}

// SkipLoad notes that the table has all rows up to a record without a load.
func (s *State) SkipLoad(r *streamformat.Record) {
	s.BeginLoad(r)
	s.EndLoad()
}

// KeepRows declines the load that a record begins, and lets the table go on with the rows that it has.
func (s *State) KeepRows(r *streamformat.Record) {
	s.DeclineLoad(r)
	s.Resync.withdraw()
	s.Staged, s.Gap = nil, Gap{}
	s.EndLoad()
}

// FailLoad makes a table wait for a load after an error of its target. isSpoiled says that the error has ended a load.
func (s *State) FailLoad(cause error, isSpoiled bool) {
	mayCompare := s.IsSound() && errors.Is(cause, replica.ErrMayLackChanges)
	s.NeedLoad("")
	s.Resync.fail(cause, isSpoiled)
	s.MayCompare = mayCompare
}

// IsHeld reports whether the swap waits for the second step of a copy or for a commit of the way back, and was not refused.
func (s *State) IsHeld() bool { return s.Phase() == follow.AwaitingSwap && s.Cause == "" }
