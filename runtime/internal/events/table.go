package events

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
)

const deletedChangesCause = "the target lacks changes that are no longer kept, as after a restore or a long outage"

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
	retryAt  time.Time
	backoff  wait.Backoff
}

// take decodes the next record of the stream, and applies it unless the table's changes wait for a load.
func (t *table) take(ctx context.Context, offset int64, value []byte) error {
	isJump := offset != t.cursor
	t.cursor = offset + 1
	r, err := tablestream.Decode(value, t.decoded)
	if err != nil {
		return err
	}
	t.decoded = r.Definition

	// The keys of the pending events are stored with the present generation and layout.
	if len(t.pending) > 0 && (r.Kind != tablestream.Changes || r.Definition != t.state.Definition) {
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
		s.Definition, s.Destination = r.Definition, t.task.destinationOf(r.Definition)
		s.HasLoaded, s.NeedsLoad = t.task.Spec.SkipsInitialLoad, !t.task.Spec.SkipsInitialLoad
	case s.Load.Phase == copying:
		t.lookForEndOfRound(offset, r, isJump)
		return nil
	case offset != s.Offset:
		s.Sequence = max(s.Sequence, t.sent) // the events before a failure do not come again
		t.noteGap(deletedChangesCause)
		s.abandonLoad()
	}

	s.Offset, t.isDirty = offset, true
	if isTaken, err := t.apply(offset, r); !isTaken || err != nil {
		return err
	}

	s.Offset++
	if r.Barrier > s.Barrier && !t.awaitsLoadIn(r) {
		s.Barrier, t.task.isUrgent = r.Barrier, true
	}
	return nil
}

// lookForEndOfRound begins the replay if no more rows of the present round can come.
func (t *table) lookForEndOfRound(offset int64, r *tablestream.Record, isJump bool) {
	if !isJump && !t.endsRound(r) && !t.beginsLoad(r) && !t.showsLoadIsGone(r) {
		return
	}

	l := &t.state.Load
	l.Phase, l.Until = replaying, offset
	if t.endsRound(r) {
		l.Snapshot = r.Ranges.Snapshot
	}
	t.isDirty, t.mustSeek = true, true
}

func (t *table) awaitsLoadIn(r *tablestream.Record) bool {
	return tablestream.NamesTarget(r.LoadsFor, t.task.Spec.Target)
}

func (t *table) showsLoadIsGone(r *tablestream.Record) bool {
	isSettled := r.Kind == tablestream.Describe && r.Ranges == nil && r.IsSettled && !t.awaitsLoadIn(r)
	return (isSettled || r.Kind == tablestream.Drop) && r.Position.Compare(t.state.Position) >= 0
}

func (t *table) endsRound(r *tablestream.Record) bool {
	mark := r.Ranges
	if mark == nil || r.Generation != t.state.Generation || !slices.Contains(r.Targets, t.task.Spec.Target) {
		return false
	}
	return mark.Step == tablestream.StepEnd || mark.Step == tablestream.StepReplay && mark.Round == t.state.Load.Round
}

func (t *table) beginsLoad(r *tablestream.Record) bool {
	s, isNamed := &t.state, slices.Contains(r.Targets, t.task.Spec.Target)
	switch {
	case r.Generation == s.Generation:
		return false
	case r.Kind == tablestream.LoadBegin: // it takes the place of any other load in the source
		return isNamed || len(r.Targets) == 0 || s.NeedsLoad || s.Load.Phase != noLoad
	}
	return isNamed && r.Ranges != nil && r.Ranges.Step == tablestream.StepBegin
}

// apply updates the state and adds the events for a record. It reports false if a sweep must run first.
func (t *table) apply(offset int64, r *tablestream.Record) (isTaken bool, err error) {
	s := &t.state
	if isStart := r.Reason == tablestream.FirstLoadReason && s.Sequence == 0; r.FollowsGap && !isStart {
		t.noteGap(r.Reason)
	}
	if s.Load.Phase == replaying && offset >= s.Load.Until {
		if t.endsRound(r) {
			t.endRound(r)
			return true, nil
		}
		s.abandonLoad()
	}

	if isNew, err := t.isNew(r); !isNew || err != nil {
		return true, err
	}
	if t.showsLoadIsGone(r) {
		s.abandonLoad()
	}
	if r.Kind == tablestream.Drop {
		s.Position, s.IsDropped, s.HasMoved = r.Position, true, r.MovedTo != ""
		return true, nil
	}
	if err := t.follow(r); err != nil || s.Sweep != nil {
		return false, err
	}

	switch {
	case t.beginsLoad(r):
		return true, t.beginLoad(r)
	case r.Kind == tablestream.Changes, r.Kind == tablestream.Block:
		return true, t.addRecord(r)
	case r.Kind == tablestream.LoadEnd:
		t.endLoad(r)
	case r.Kind == tablestream.Truncate:
		s.Position = r.Position
		return true, t.removeAllRows(r.Millis)
	case r.Kind == tablestream.Invalid && r.IsRewrite:
		s.Position = r.Position
		s.needLoad(r.Reason)
	case r.Kind == tablestream.Invalid:
		s.Position = r.Position
		t.noteGap(r.Reason)
	case r.Kind != tablestream.Describe:
		t.noteGap("the source has sent a record of a later release, of the kind " + string(r.Kind))
	}
	return true, nil
}

// isNew reports false for a record that a restarted source repeats, and for the loads of other targets.
func (t *table) isNew(r *tablestream.Record) (bool, error) {
	s := &t.state
	switch {
	case t.beginsLoad(r):
		return true, nil
	case r.Kind == tablestream.Block, r.Kind == tablestream.LoadEnd:
		return s.Load.Phase == inBlocks && r.Generation == s.Generation, nil
	case r.Ranges != nil, r.Kind == tablestream.LoadBegin:
		return false, nil
	case r.Kind == tablestream.Describe, r.Kind == tablestream.Drop && r.Barrier != 0:
		return r.Position.Compare(s.Position) >= 0, nil
	case r.Kind != tablestream.Changes:
		return r.Position.Compare(s.Position) > 0, nil
	}

	for c, err := range r.All() {
		if err != nil || c.Position.Compare(s.Position) > 0 {
			return true, err
		}
	}
	return false, nil
}

func (t *table) isUnwantedLoad(r *tablestream.Record) bool {
	return t.task.Spec.SkipsInitialLoad && r.Reason == tablestream.FirstLoadReason && !t.state.NeedsLoad
}

func (t *table) beginLoad(r *tablestream.Record) error {
	s := &t.state
	s.abandonLoad()
	s.Generation, t.task.isUrgent = r.Generation, true

	switch {
	case t.isUnwantedLoad(r):
		return nil
	case len(t.task.hiddenIn(r.Definition, r.HidingID)) > 0:
		s.needLoad(hiddenCause)
		return nil
	case !s.NeedsLoad:
		s.Cause = r.Reason
	}

	hadRows, hasKey := s.Sequence != 0, len(r.Definition.Key) > 0
	s.Load = loadState{Phase: inBlocks, HidingID: r.HidingID, Sweeps: hadRows && hasKey}
	if r.Ranges != nil {
		s.Load.Phase = copying
	}
	s.Position, s.Barrier, s.Rows = r.Position, 0, 0 // the source sends the barrier again after the load
	s.NeedsLoad, s.Gap, s.DroppedColumns = false, "", nil

	if hadRows && !hasKey {
		if err := t.removeAllRows(r.Millis); err != nil {
			return err
		}
	}
	s.nextSequence(r.Millis) // for all rows of the round
	return nil
}

// endRound is called when the replay has reached the mark that has begun it.
func (t *table) endRound(r *tablestream.Record) {
	switch s := &t.state; {
	case r.Ranges.Step == tablestream.StepEnd:
		t.endLoad(r)
	case s.NeedsLoad:
		s.abandonLoad()
	default:
		s.Load.Phase, s.Load.Round = copying, s.Load.Round+1
		s.nextSequence(r.Millis)
	}
}

func (t *table) endLoad(r *tablestream.Record) {
	s := &t.state
	if s.Load.Sweeps && !s.NeedsLoad {
		t.beginSweep(s.Generation, r.Millis)
	}
	if s.Load.Snapshot.Compare(s.Position) > 0 {
		s.Position = s.Load.Snapshot
	}

	s.Load, s.HasLoaded = loadState{}, true
	if !s.NeedsLoad {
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

	e, err := t.envelopeOf(s.Definition, s.Fields)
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
	name, cause := t.state.Definition.Name.String(), cmp.Or(t.state.Gap, deletedChangesCause)
	t.task.status.Set(connectapi.Condition{
		Code:     tablestream.CodeChangesMissing,
		Subject:  connectapi.Subject{Topic: t.stream, Table: name},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf("the events of table %s lack changes: %s. A resync sends its present rows", name, cause),
	})
}

// fail resets the table to its stored state, and retries it with exponential backoff (I6).
func (t *table) fail(err error) {
	t.failure, t.failedAt, t.retryAt = err, t.cursor, time.Now().Add(t.backoff.Next())
	t.state, t.pending, t.rules, t.mustSeek = t.stored, nil, nil, true
	t.task.hasNewStatus = true
}

func (t *table) clearFailure() {
	t.failure, t.task.hasNewStatus = nil, true
	t.backoff.Reset()
}

// takesRecords reports whether the table's stream should be read now.
func (t *table) takesRecords() bool {
	hasRoom := !t.isQueueFull() || t.state.Load.Phase == copying
	return !t.isIgnored && t.state.Sweep == nil && hasRoom && !time.Now().Before(t.retryAt)
}
