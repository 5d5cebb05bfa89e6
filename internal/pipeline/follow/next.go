package follow

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Kind is what an [Action] asks of a consumer.
type Kind uint8

// The kinds of actions.
const (
	// Jump says that the records before this one are lost, and with them any load. It is the only action for its record, which the
	// consumer then passes again.
	Jump Kind = iota + 1

	NoteGap    // changes are missing, so the table needs a load
	AskForLoad // no change is missing, but older rows have other values now
	NoteScope  // the rows in the record's scope need a load, if the table has the record's former epoch

	Describe // follow the record's definition
	Apply    // apply those of its changes that are after the present position
	Truncate
	Drop // it also ends a load that is copying

	BeginLoad
	AddBlock   // add the loaded rows in the record
	NoteRanges // writers have stored the ranges in the mark
	NoteResume // a restarted source goes on with the load
	Rewind     // the round has ended: read its records again, up to this one
	BeginRound
	EndLoad
	AbandonLoad // the source no longer has the load

	BeginComparison // a consumer that can't be compared makes NeedLoad instead
	EndComparison
)

// Action is one thing that a consumer does for a record.
type Action struct {
	Kind     Kind
	Cause    string               // for users, if the table needs a load afterwards
	Position tablestream.Position // of the table afterwards

	LastChange *tablestream.Change // of Apply: the last one in the record; nil if the record is damaged
}

// CauseOfJump is the Cause of a [Jump].
const CauseOfJump = "the target lacks changes that are no longer kept, as after a restore or a long outage"

// Next returns the actions for the record at an offset, and the state after them. A record that the consumer has had already
// has no actions.
func (s State) Next(offset int64, r *tablestream.Record) (State, []Action) {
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
func (s State) endsRound(r *tablestream.Record) bool {
	if !s.isOwnMark(r) {
		return false
	}
	return r.Ranges.Step == tablestream.StepEnd || r.Ranges.Step == tablestream.StepReplay && r.Ranges.Round == s.Round.Number
}

// isOwnMark reports whether a record is a step of the consumer's present load in ranges.
func (s State) isOwnMark(r *tablestream.Record) bool {
	hasRanges := s.Phase == Copying || s.Phase == Replaying
	return hasRanges && r.Ranges != nil && r.Generation == s.Generation && slices.Contains(r.Targets, s.Target)
}

// awaitsLoadIn reports whether a record says that a load in ranges is due for the consumer.
func (s State) awaitsLoadIn(r *tablestream.Record) bool {
	return tablestream.NamesTarget(r.LoadsFor, s.Target)
}

// BeginsLoadFor reports whether a record begins a load that is addressed to a target.
func BeginsLoadFor(target string, r *tablestream.Record) bool {
	if r.Ranges != nil {
		return r.Ranges.Step.IsBegin() && slices.Contains(r.Targets, target)
	}
	return r.Kind == tablestream.LoadBegin && (len(r.Targets) == 0 || slices.Contains(r.Targets, target))
}

// isOfOtherLoad reports whether a record has changes that a source sends again, for a load that the consumer does not take.
func (s State) isOfOtherLoad(r *tablestream.Record) bool {
	takesThem := r.Generation == s.Generation && (s.Phase == InBlocks || s.IsComparing)
	return r.Kind == tablestream.Changes && r.Generation != 0 && !takesThem
}

func isOfLoad(r *tablestream.Record) bool {
	return r.Ranges != nil || r.Kind == tablestream.LoadBegin || r.Kind == tablestream.Block || r.Kind == tablestream.LoadEnd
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
func (m *move) takeLoadRecord(offset int64, r *tablestream.Record) {
	// A load in blocks has taken the place of any other in the source, whichever targets it names.
	replacesOwn := r.Kind == tablestream.LoadBegin && (m.Phase != Streaming || m.IsDropped)

	switch {
	case r.Generation != m.Generation:
		if replacesOwn || BeginsLoadFor(m.Target, r) {
			m.add(BeginLoad, m.BeginLoad(offset, r), "")
		} else if r.Ranges != nil && r.Ranges.Step == tablestream.StepCompare && slices.Contains(r.Targets, m.Target) {
			m.add(BeginComparison, m.BeginComparison(r), r.Reason)
		}
	case m.IsComparing && r.Ranges != nil && r.Ranges.Step == tablestream.StepCompared:
		m.add(EndComparison, m.EndLoad(), "")
	case m.IsComparing && r.Ranges != nil: // the worker is about to read the table, which must have the source's columns
		m.add(Describe, m.State, "")
	case r.Kind == tablestream.Block && m.Phase >= InBlocks:
		m.add(AddBlock, m.State, "")
	case r.Kind == tablestream.LoadEnd && m.Phase >= InBlocks:
		m.add(EndLoad, m.EndLoad(), "")
	case m.isOwnMark(r):
		m.takeMark(offset, r.Ranges)
	}
}

func (m *move) takeMark(offset int64, mark *tablestream.RangeMark) {
	switch endsReplay := m.Phase == Replaying && offset >= m.Round.End; {
	case endsReplay && mark.Step == tablestream.StepEnd:
		m.add(EndLoad, m.EndLoad(), "")
	case endsReplay:
		m.add(BeginRound, m.BeginRound(offset), "")
	case m.Phase != Copying:
	case mark.Step == tablestream.StepRanges:
		m.add(NoteRanges, m.State, "")
	case mark.Step == tablestream.StepResume:
		m.add(NoteResume, m.State, "")
	}
}

// takeSourceRecord takes a record about the source's table, unless a restarted source has repeated it.
func (m *move) takeSourceRecord(r *tablestream.Record) {
	last := r.Position
	change, damage := r.LastChange()
	if change != nil {
		last = change.Position
	}
	order, after := last.Compare(m.Position), m.State
	after.Position = last

	switch r.Kind {
	case tablestream.Describe:
		if order >= 0 {
			m.takeDescription(r)
		}
	case tablestream.Changes:
		if damage != nil { // the consumer meets the same error
			m.add(Apply, m.State, "")
		} else if order > 0 {
			m.add(Apply, after.undrop(), "")
			m.actions[len(m.actions)-1].LastChange = change
		}
	case tablestream.Truncate:
		if order > 0 {
			m.add(Truncate, after.undrop(), "")
		}
	case tablestream.Drop:
		if after.IsDropped = true; after.Phase == Copying {
			after = after.AbandonLoad()
		}
		if order > 0 || order == 0 && (r.Barrier != 0 || !m.IsDropped) { // a restarted source's load has undone the first
			m.add(Drop, after, "the table was dropped or renamed during its load")
		}
	case tablestream.Invalid:
		switch {
		case r.Scope != nil && (r.IsRewrite || !m.MindsGaps): // the epoch tells whether it is a repeat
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

func (m *move) takeDescription(r *tablestream.Record) {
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
