package follow

import (
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Kind is what an [Action] asks of a consumer.
type Kind uint8

// The kinds of actions.
const (
	// Jump says that the records before this one are lost. The marks of a load may be among them, so any load is given up. Jump
	// is the only action for its record, and the consumer then calls Next with that record again.
	Jump Kind = iota + 1

	NoteGap    // changes are missing, so the table needs a load
	AskForLoad // no change is missing, but the source has given older rows other values, which only a load brings
	NoteScope  // the rows in the record's scope need a load, if the table has the record's former epoch

	Describe // follow the record's definition
	Apply    // apply the record's changes that come after the table's position; the earlier ones are repeats
	Truncate
	Drop // the source has dropped or renamed the table. A load that is copying ranges ends too

	BeginLoad
	AddBlock   // add the loaded rows in the record
	NoteRanges // writers have stored the ranges in the mark
	NoteResume // a restarted source goes on with the load
	Rewind     // the round has ended: read the round's records again, up to this one, for the replay
	BeginRound
	EndLoad
	AbandonLoad // the source no longer has the load

	BeginComparison // a consumer whose table can't be compared calls NeedLoad instead
	EndComparison
)

// Action is one thing that a consumer does for a record.
type Action struct {
	Kind     Kind
	Cause    string                // why the table needs a load afterwards, if it does; users see the text
	Position streamformat.Position // the table's position after the action

	LastChange *streamformat.Change // only for Apply: the last change in the record, or nil if the record is damaged
}

// CauseOfJump is the Cause of a [Jump].
const CauseOfJump = "the target lacks changes that are no longer kept, as after a restore or a long outage"

// Next returns the actions for the record at an offset, and the state after them. A record that the consumer has had already
// has no actions.
func (s State) Next(offset int64, r *streamformat.Record) (State, []Action) {
	m := move{State: s}
	switch {
	case offset < s.Offset:
		return s, nil
	case offset > s.Offset:
		m.Offset = offset
		m.add(Jump, m.AbandonLoad(), CauseOfJump)
		return m.State, m.actions
	}

	if r.FollowsGap && s.MindsGaps {
		m.add(NoteGap, m.NeedLoad(), r.Reason)
	}
	if s.Phase == Replaying && offset >= s.Round.End && !m.endsRound(r) {
		m.add(AbandonLoad, m.AbandonLoad(), "its last load was interrupted")
	}

	if m.Phase == Copying && m.endsRound(r) {
		m.Offset = m.Round.Start
		m.add(Rewind, m.BeginReplay(offset), "")
		return m.State, m.actions
	}

	if isOfLoad(r) {
		m.takeLoadRecord(offset, r)
	} else if !m.isOfOtherLoad(r) {
		m.takeSourceRecord(r)
	}
	if m.Offset++; !s.awaitsLoadIn(r) {
		m.Barrier = max(m.Barrier, r.Barrier)
	}
	return m.State, m.actions
}

// endsRound reports whether a record is the mark after which no more ranges of the present round come.
func (s State) endsRound(r *streamformat.Record) bool {
	if !s.isOwnMark(r) {
		return false
	}
	return r.Ranges.Step == streamformat.StepEnd || r.Ranges.Step == streamformat.StepReplay && r.Ranges.Round == s.Round.Number
}

// isOwnMark reports whether a record is a step of the consumer's present load in ranges.
func (s State) isOwnMark(r *streamformat.Record) bool {
	hasRanges := s.Phase == Copying || s.Phase == Replaying
	return hasRanges && r.Ranges != nil && r.Generation == s.Generation && slices.Contains(r.Targets, s.Target)
}

// awaitsLoadIn reports whether a record says that the source has a load in ranges for the consumer, queued or under way. The
// barrier of such a record does not count, since the table lacks rows until that load has ended.
func (s State) awaitsLoadIn(r *streamformat.Record) bool {
	return streamformat.NamesTarget(r.LoadsFor, s.Target)
}

// BeginsLoadFor reports whether a record begins a load that is addressed to a target.
func BeginsLoadFor(target string, r *streamformat.Record) bool {
	if r.Ranges != nil {
		return r.Ranges.Step.IsBegin() && slices.Contains(r.Targets, target)
	}
	return r.Kind == streamformat.LoadBegin && (len(r.Targets) == 0 || slices.Contains(r.Targets, target))
}

// isOfOtherLoad reports whether a record has changes that a source sends again, for a load that the consumer does not take.
func (s State) isOfOtherLoad(r *streamformat.Record) bool {
	takesThem := r.Generation == s.Generation && (s.Phase == InBlocks || s.IsComparing)
	return r.Kind == streamformat.Changes && r.Generation != 0 && !takesThem
}

func isOfLoad(r *streamformat.Record) bool {
	return r.Ranges != nil || r.Kind == streamformat.LoadBegin || r.Kind == streamformat.Block || r.Kind == streamformat.LoadEnd
}

// move is the result of Next while it is being made.
type move struct {
	State
	actions []Action
}

func (m *move) add(kind Kind, after State, cause string) {
	m.State, m.actions = after, append(m.actions, Action{Kind: kind, Cause: cause, Position: after.Position})
}

// takeLoadRecord takes a record of any load. All targets read the same stream, so a consumer also meets the loads of other targets,
// and the rest of a load that it has given up.
func (m *move) takeLoadRecord(offset int64, r *streamformat.Record) {
	// A source has only one load in blocks for a table, and that load replaces any other, whichever targets it names. So a
	// consumer that has a load or needs one takes the new load, or it would wait for rows that never come.
	replacesOwn := r.Kind == streamformat.LoadBegin && (m.Phase != Streaming || m.IsDropped)

	switch {
	case r.Generation != m.Generation:
		if replacesOwn || BeginsLoadFor(m.Target, r) {
			m.add(BeginLoad, m.BeginLoad(offset, r), "")
		} else if r.Ranges != nil && r.Ranges.Step == streamformat.StepCompare && slices.Contains(r.Targets, m.Target) {
			m.add(BeginComparison, m.BeginComparison(r), r.Reason)
		}
	case m.IsComparing && r.Ranges != nil && r.Ranges.Step == streamformat.StepCompared:
		m.add(EndComparison, m.EndLoad(), "")
	case m.IsComparing && r.Ranges != nil:
		// This mark is a barrier of the comparison, after which the worker reads the table. The table must have the source's
		// columns by then, or its rows could not be compared.
		m.add(Describe, m.State, "")
	case r.Kind == streamformat.Block && m.Phase >= InBlocks:
		m.add(AddBlock, m.State, "")
	case r.Kind == streamformat.LoadEnd && m.Phase >= InBlocks:
		m.add(EndLoad, m.EndLoad(), "")
	case m.isOwnMark(r):
		m.takeMark(offset, r.Ranges)
	}
}

func (m *move) takeMark(offset int64, mark *streamformat.RangeMark) {
	switch endsReplay := m.Phase == Replaying && offset >= m.Round.End; {
	case endsReplay && mark.Step == streamformat.StepEnd:
		m.add(EndLoad, m.EndLoad(), "")
	case endsReplay:
		m.add(BeginRound, m.BeginRound(offset), "")
	case m.Phase != Copying:
	case mark.Step == streamformat.StepRanges:
		m.add(NoteRanges, m.State, "")
	case mark.Step == streamformat.StepResume:
		m.add(NoteResume, m.State, "")
	}
}

// takeSourceRecord takes a record about the source's table, unless a restarted source has repeated it.
func (m *move) takeSourceRecord(r *streamformat.Record) {
	last := r.Position
	change, damage := r.LastChange()
	if change != nil {
		last = change.Position
	}
	order, after := last.Compare(m.Position), m.State
	after.Position = last

	switch r.Kind {
	case streamformat.Describe:
		if order >= 0 {
			m.takeDescription(r)
		}
	case streamformat.Changes:
		// The positions in a damaged record are unknown, so the record can't be skipped as a repeat. The consumer meets the
		// same error when it applies the record, and handles the error there.
		if damage != nil {
			m.add(Apply, m.State, "")
		} else if order > 0 {
			m.add(Apply, after.undrop(), "")
			m.actions[len(m.actions)-1].LastChange = change
		}
	case streamformat.Truncate:
		if order > 0 {
			m.add(Truncate, after.undrop(), "")
		}
	case streamformat.Drop:
		if after.IsDropped = true; after.Phase == Copying {
			after = after.AbandonLoad()
		}

		// A drop at the table's own position is usually a repeat. But a restarted source may have begun a load at that position
		// before it repeats the drop, and the load has cleared IsDropped. If the repeat were skipped, the table would count as
		// existing for good. A drop that carries a barrier is always taken.
		if order > 0 || order == 0 && (r.Barrier != 0 || !m.IsDropped) {
			m.add(Drop, after, "the table was dropped or renamed during its load")
		}
	case streamformat.Invalid:
		switch {
		case r.Scope != nil && (r.IsRewrite || !m.MindsGaps):
			// The consumer tells a repeat by the record's epochs, and not by its position, so the order does not matter here.
			m.add(NoteScope, m.State, r.Reason)
		case order > 0 && r.IsRewrite:
			m.add(AskForLoad, after.NeedLoad(), r.Reason)
		case order > 0:
			m.add(NoteGap, after.NeedLoad(), r.Reason)
		}
	default:
		m.add(NoteGap, m.NeedLoad(), "the source has sent a record of a later release, of the kind "+string(r.Kind))
	}
}

func (m *move) takeDescription(r *streamformat.Record) {
	needsSource := m.Phase >= Copying && m.Phase != AwaitingSwap || m.IsComparing
	if needsSource && r.IsSettled && !m.awaitsLoadIn(r) {
		m.add(AbandonLoad, m.AbandonLoad(), "the source was restarted, and has not resumed the load")
	}
	m.add(Describe, m.undrop(), "")
}

// undrop returns the state after a record which shows that the source has the table. A new table of the same name needs a load.
func (s State) undrop() State {
	if !s.IsDropped {
		return s
	}
	s.IsDropped = false
	return s.NeedLoad()
}
