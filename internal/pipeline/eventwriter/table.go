package eventwriter

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
)

// table is what a task knows of one table stream. The task's lock protects it.
type table struct {
	task   *Task
	stream string // its topic

	state   state // after the records so far
	stored  state
	isDirty bool

	cursor    int64                   // the offset that the consumer returns next
	decoded   *tablestream.Definition // of the last record
	isReading bool                    // the consumer has the topic
	mustSeek  bool                    // its records are ignored until it begins again at the state's offset
	isIgnored bool                    // the target does not want the table

	envelope     *envelope // of the last event
	pending      []event
	sent         int64 // the sequence of the last change that this task has sent
	rules        *kafka.TopicRules
	hasKeysTopic bool
	isSweeping   bool

	queueEnd    atomic.Int64     // the producer sets it
	checkpoints int64            // counts the stored states of this table
	undelivered []checkpoint     // the oldest first
	delivered   checkpoint       // the newest checkpoint that consumers have reached
	followed    int64            // the follower's offset in the queue
	reportedEnd int64            // of the changes that were deleted while the queue was full
	committed   int64            // the offset in the task's consumer group
	deletedKeys map[string]int64 // with the number of the checkpoint that covers their deletes (I4)

	failure  error
	failedAt int64 // the cursor at the time of the failure
	attempts int64 // that have failed in a row
	retryAt  time.Time
	backoff  wait.Backoff
}

// take decodes the next record of the stream, and applies it unless the table's changes wait for a load.
func (t *table) take(ctx context.Context, offset int64, value []byte) error {
	isJump := offset != t.cursor
	t.cursor = offset + 1
	r, err := streamformat.Decode(value, t.decoded)
	if err != nil {
		return err
	}
	t.decoded = r.Definition

	// The keys of the pending events are stored with the present generation and layout.
	if len(t.pending) > 0 && (r.Kind != streamformat.Changes || r.Definition != t.state.Definition) {
		if err := t.send(ctx); err != nil {
			return err
		}
	}

	s := &t.state
	switch {
	case !t.task.wants(r.Definition.Name):
		t.isIgnored = true
		return nil
	case s.Definition == nil:
		s.Definition, s.HidingID, s.Destination = r.Definition, r.HidingID, t.task.destinationOf(r.Definition)
		s.HasLoaded, s.NeedsLoad = t.task.Spec.SkipsInitialLoad, !t.task.Spec.SkipsInitialLoad
	case s.Load.Phase == copying:
		t.lookForEndOfRound(offset, r, isJump)
		return nil
	case offset != s.Offset:
		s.Sequence = max(s.Sequence, t.sent) // the events before a failure do not come again
		t.noteGap(follow.CauseOfJump)
		s.abandonLoad()
	}

	s.Offset, t.isDirty = offset, true
	return t.apply(offset, r)
}

// next asks the state machine (package follow) what to do for the record at an offset.
func (t *table) next(offset int64, r *streamformat.Record) (follow.State, []follow.Action) {
	p := t.state.progress()
	p.Target, p.Offset = t.task.Spec.Target, offset
	p.MindsGaps = r.Reason != streamformat.FirstLoadReason || t.state.Sequence != 0
	return p.Next(offset, r)
}

// lookForEndOfRound begins the replay if no more rows of the present round can come. Consumers need the changes that have waited
// even if the load is given up, so all other actions wait for the replay.
func (t *table) lookForEndOfRound(offset int64, r *streamformat.Record, isJump bool) {
	s := &t.state
	next, _ := t.next(offset, r)
	if !isJump && next.Phase == follow.Copying && next.Generation == s.Generation {
		return
	}

	s.setProgress(s.progress().BeginReplay(offset))
	if next.Phase == follow.Replaying {
		s.Load.Snapshot = r.Ranges.Snapshot
	}
	t.isDirty, t.mustSeek = true, true
}

// apply carries out the actions for a record. If a sweep must run first, the offset stays before the record.
func (t *table) apply(offset int64, r *streamformat.Record) error {
	s := &t.state
	next, actions := t.next(offset, r)
	for _, action := range actions {
		if needsDefinition(action, r) {
			if err := t.follow(r); err != nil || s.Sweep != nil {
				return err
			}
		}
		if err := t.carryOut(action, r); err != nil {
			return err
		}
	}

	s.Offset = next.Offset
	if r.Barrier == next.Barrier && r.Barrier > s.Barrier {
		s.Barrier, t.task.isUrgent = r.Barrier, true
	}
	return nil
}

// needsDefinition reports whether the table has to follow the definition of a record before an action.
func needsDefinition(action follow.Action, r *streamformat.Record) bool {
	switch action.Kind {
	case follow.Describe, follow.Apply, follow.Truncate, follow.AskForLoad, follow.BeginLoad, follow.AddBlock:
		return true
	}
	return action.Kind == follow.EndLoad && r.Ranges == nil
}

// carryOut updates the state and adds the events for an action.
func (t *table) carryOut(action follow.Action, r *streamformat.Record) error {
	switch s := &t.state; action.Kind {
	case follow.NoteGap:
		s.Position = action.Position
		t.noteGap(action.Cause)
	case follow.AskForLoad:
		if s.Position = action.Position; !t.ignores(r) {
			s.needLoad(action.Cause)
		}
	case follow.NoteScope:
		t.rescope(r)
	case follow.Apply, follow.AddBlock:
		return t.addRecord(r)
	case follow.Truncate:
		s.Position = action.Position
		return t.removeAllRows(r.Millis)
	case follow.Drop:
		s.abandonLoad()
		s.Position, s.IsDropped, s.HasMoved = action.Position, true, r.MovedTo != ""
	case follow.BeginLoad:
		return t.beginLoad(r)
	case follow.BeginRound:
		t.beginRound(r)
	case follow.EndLoad:
		t.endLoad(r)
	case follow.AbandonLoad:
		s.abandonLoad()
	}
	return nil
}

func (t *table) isUnwantedLoad(r *streamformat.Record) bool {
	return t.task.Spec.SkipsInitialLoad && r.Reason == streamformat.FirstLoadReason && !t.state.NeedsLoad
}

func (t *table) beginLoad(r *streamformat.Record) error {
	s := &t.state
	s.abandonLoad()
	s.Generation, t.task.isUrgent = r.Generation, true

	if r.Partial != "" && s.NeedsLoad {
		t.reportMissing("lack rows: " + r.Partial)
	}

	switch {
	case t.isUnwantedLoad(r):
		if t.task.Spec.DiscardsInitialLoad && r.Ranges != nil {
			s.Load, s.Barrier = loadState{HidingID: r.HidingID, DiscardsRows: true}, 0
			s.setProgress(s.progress().BeginLoad(s.Offset, r))
		}
		return nil
	case r.Partial != "" && s.HasLoaded: // its end would delete the keys that it lacks
		s.NeedsLoad, s.Cause, s.Gap = false, "", ""
		return nil
	case len(revealedIn(t.task.Hiding, r.Definition, r.HidingID)) > 0:
		s.needLoad(hiddenCause)
		return nil
	case r.Scope != nil && (s.NeedsLoad || len(r.Definition.Key) == 0): // the copiers find that the load is lost
		s.needLoad(r.Reason)
		return nil
	case !s.NeedsLoad:
		s.Cause = r.Reason
	}

	hadRows, hasKey := s.Sequence != 0, len(r.Definition.Key) > 0
	if !hadRows {
		if err := t.reportEarlierEvents(r.Millis); err != nil {
			return err
		}
	}
	s.Load = loadState{HidingID: r.HidingID, Sweeps: hadRows && hasKey, Scope: r.Scope}
	s.Stale = s.Stale.Without(cmp.Or(r.Scope, &tablestream.Scope{}))
	reached := s.Position
	s.setProgress(s.progress().BeginLoad(s.Offset, r))
	if r.Scope != nil && reached.Compare(s.Position) > 0 { // a restarted source repeats changes
		s.Position = reached
	}
	s.Barrier, s.Rows = 0, 0 // the source sends the barrier again after the load
	if s.NeedsLoad, s.Gap = false, ""; r.Scope == nil {
		s.DroppedColumns = nil
	}

	if hadRows && !hasKey {
		if err := t.removeAllRows(r.Millis); err != nil {
			return err
		}
	}
	s.nextSequence(r.Millis) // for all rows of the round
	return nil
}

// beginRound lets the copiers go on after a replay, unless that has spoiled the load.
func (t *table) beginRound(r *streamformat.Record) {
	s := &t.state
	if s.NeedsLoad {
		s.abandonLoad()
		return
	}
	s.setProgress(s.progress().BeginRound(s.Offset))
	s.nextSequence(r.Millis)
}

func (t *table) endLoad(r *streamformat.Record) {
	s := &t.state
	if s.Load.Sweeps && !s.NeedsLoad {
		t.beginSweep(s.Generation, r.Millis)
		s.Sweep.Scope = s.Load.Scope
	}
	if s.Load.Snapshot.Compare(s.Position) > 0 {
		s.Position = s.Load.Snapshot
	}

	s.Load, s.HasLoaded = loadState{}, true
	if !s.NeedsLoad && s.Stale == nil {
		s.Cause = ""
	}
}

// removeAllRows deletes each key that consumers have, or truncates a table without a key.
func (t *table) removeAllRows(millis int64) error {
	s := &t.state
	if len(s.Definition.Key) > 0 {
		t.beginSweep(noGeneration, millis)
		return nil
	}

	e, err := t.envelopeOf(s.Definition, s.Fields, s.HidingID)
	if err != nil {
		return err
	}

	ev := event{envelope: e, op: truncate, millis: millis, sequence: s.nextSequence(millis), isOfStream: true}
	t.pending = append(t.pending, ev)
	return nil
}

// wantLoad asks for a load that only brings older rows up to date. A target without the initial load does not have those.
func (t *table) wantLoad(cause string) {
	if !t.task.Spec.SkipsInitialLoad || t.state.Load.Phase != noLoad {
		t.state.needLoad(cause)
	}
}

// noteGap notes that changes are missing.
func (t *table) noteGap(cause string) {
	s := &t.state
	s.needLoad(cause)
	if s.canHaveGap() {
		s.Gap = cmp.Or(s.Gap, cause, "the source has not sent them")
		t.reportGap()
	}
}

func (s *state) canHaveGap() bool { return s.HasLoaded && !s.IsDropped && s.Generation+s.Sequence != 0 }

func (t *table) reportGap() {
	t.reportMissing("lack changes: " + cmp.Or(t.state.Gap, follow.CauseOfJump) + ". A resync sends its present rows")
}

// reportMissing reports a loss of data. The text continues the sentence "the events of the table".
func (t *table) reportMissing(text string) {
	name := t.state.Definition.Name.String()
	t.task.status.Set(connectapi.Condition{
		Code:     streamspec.CodeChangesMissing,
		Subject:  connectapi.Subject{Topic: t.stream, Table: name},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf("the events of table %s %s", name, text),
	})
}

// fail resets the table to its stored state, and retries it with exponential backoff (I6).
func (t *table) fail(err error) {
	t.failure, t.failedAt, t.retryAt = err, t.cursor, time.Now().Add(t.backoff.Next())
	t.attempts++
	t.state, t.pending, t.rules, t.mustSeek = t.stored, nil, nil, true
	t.task.hasNewStatus = true
}

func (t *table) clearFailure() {
	t.failure, t.attempts, t.task.hasNewStatus = nil, 0, true
	t.backoff.Reset()
}

// takesRecords reports whether the table's stream should be read now.
func (t *table) takesRecords() bool {
	hasRoom := !t.isQueueFull() || t.state.Load.Phase == copying
	return !t.isIgnored && t.state.Sweep == nil && hasRoom && !time.Now().Before(t.retryAt)
}
