package sink

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// take takes a record of the table's topic.
func (t *tableReplica) take(ctx context.Context, origin connectapi.Origin, r *streamformat.Record) error {
	if err := t.schema.customizeRecord(r); err != nil {
		return err
	}

	s, stopsForLoad := &t.table.state, t.table.stopsForLoad()
	s.IsOnlyCopy = r.Definition.IsOnlyCopy
	switch history := s.TopicHistory(); {
	case s.Offset == tablestate.UnknownOffset:
		t.jump(origin, r)
	case s.IsOffsetReused(origin.Offset, r):
		if err := t.enterHistory(origin, r); err != nil {
			return err
		}
	case origin.Offset < s.Offset && (origin.History == history || connectapi.IsEarlierHistory(origin.History, history)):
		return nil
	case origin.History != history:
		if err := t.enterHistory(origin, r); err != nil {
			return err
		}
	case origin.Offset > s.Offset:
		t.jump(origin, r)
	}

	if s.IsRejoining() && t.rejoin(r) {
		s.Offset++
		t.writer.isIdle, t.writer.isDirty = false, true
		return nil
	}

	if err := t.reviewPast(ctx, r); err != nil {
		return err
	}
	if err := t.audit(ctx, r); err != nil {
		return err
	}
	if err := t.auditZeroDates(ctx, r); err != nil {
		return err
	}

	if err := t.loader.finishCopy(ctx); err != nil {
		return err
	}

	if s.IsAwaitingChanges() {
		t.table.watchForCorrections(r)
	}

	wasIdle := t.writer.isIdle
	t.writer.isIdle = false
	if err := t.apply(ctx, origin.Offset, r); err != nil {
		return err
	}
	if stopsForLoad {
		if err := t.table.checkInStep(r); err != nil {
			return err
		}
	}
	t.writer.isDirty = true
	if r.Kind == streamformat.Describe {
		t.writer.noteIdleness(ctx, wasIdle, r.Time())
	}
	return t.writer.indexHashes(ctx)
}

func (t *tableReplica) progress() follow.State {
	p := t.table.state.Progress()
	p.Target = t.cfg.TargetName
	return p
}

// jump moves the table to a record although it lacks records before that one (I3). The table then needs a load.
func (t *tableReplica) jump(origin connectapi.Origin, r *streamformat.Record) {
	s := &t.table.state
	cause := t.waiting.causeOfJump(origin, s.Offset)

	// The request to rewind is ignored, since the changes that have waited for the ranges are lost too.
	_ = t.writer.abandonRanges(cause)

	if s.Offset == tablestate.UnknownOffset {
		s.NeedResync(cause)
		if origin.Offset > 0 && r.Definition.FormerTopic != "" && s.Mode != replica.Mirror && t.waiting.skips[origin.Topic].Before > 0 {
			// A user has skipped records of a renamed table. The table under the former name lacks those changes, and this new
			// one only begins with its load, so the gap is reported without a row that marks it.
			t.table.warnOf(tablestate.Gap{Cause: cause}, false)
		}
	} else {
		t.table.noteGap(cause)
	}
	s.HistoryID, s.Offset = origin.History, origin.Offset
}

// apply carries out the actions of the state machine for the table's next record. A state that is stored meanwhile still has
// the offset of this record. So the record comes again after a crash, and the state must make its step a repeat without effect.
func (t *tableReplica) apply(ctx context.Context, offset int64, r *streamformat.Record) error {
	t.table.state.PassRun(r)
	t.table.keepName(r)
	next, actions := t.progress().Next(offset, r)

	// The gap is noted before the check for hidden columns below. It must count even if the table can't take the rest of the
	// record.
	if r.FollowsGap && next.MindsGaps {
		t.table.noteGap(actions[0].Cause)
		actions = actions[1:]
	}

	if r.FollowsGap {
		t.table.state.Feed.IsIntact = false
	}

	canTake, err := t.writer.hideColumns(r)
	if err != nil {
		return err
	}
	if canTake {
		t.schema.takeLineages(r)
		t.loader.noteForReplay(r)
		for _, action := range actions {
			if err := t.carryOut(ctx, action, offset, r); err != nil {
				return err
			}
		}
	}

	if err := t.purgeClearVersions(ctx, r); err != nil {
		return err
	}

	if s := &t.table.state; s.NeedsScope() {
		t.loader.checkScope(s.Stale, r)
	}
	t.table.state.NoteRun(r)
	t.table.state.Offset = offset + 1

	// Only the record's own barrier is stored. next may still have an earlier one, which the start of a load has reset on
	// purpose; see prepareLoad.
	if r.Barrier == next.Barrier {
		t.table.state.Barrier = next.Barrier
	}
	return nil
}

func (t *tableReplica) carryOut(ctx context.Context, action follow.Action, offset int64, r *streamformat.Record) error {
	switch s := &t.table.state; action.Kind {
	case follow.NoteGap:
		s.Position = action.Position
		if s.HasLoaded || s.Gap.Cause != "" || t.table.isContinued {
			t.table.noteGap(action.Cause)
		} else { // a history only begins with its first load
			s.NeedResync(action.Cause)
		}
	case follow.AskForLoad:
		s.Position = action.Position
		s.NeedResync(action.Cause)
	case follow.NoteScope:
		return t.schema.rescope(ctx, r)
	case follow.BeginComparison:
		return t.beginComparison(ctx, r)
	case follow.EndComparison:
		s.EndLoad()
	case follow.Describe:
		return t.takeDescription(ctx, r)
	case follow.Apply:
		return t.takeChanges(ctx, r, action)
	case follow.Truncate:
		return t.truncate(ctx, r)
	case follow.Drop:
		return t.drop(ctx, r, action.Cause)
	case follow.BeginLoad:
		return t.loader.begin(ctx, offset, r)
	case follow.AddBlock:
		return t.loader.takeBlock(ctx, r)
	case follow.NoteRanges:
		return t.loader.takeRanges(ctx, r.Ranges)
	case follow.NoteResume:
		if err := t.loader.checkDirectLoad(ctx); err != nil || s.Load == nil {
			return err
		}
		s.EditLoad(func(l *tablestate.RangeLoad) { l.Task = r.Ranges.Task })
	case follow.Rewind:
		if err := t.loader.beginReplay(ctx, offset, r.Ranges); err != nil || s.Phase() != follow.Replaying {
			return err
		}

		// beginReplay has not rewound the topic, so no changes have waited. The same mark now also ends the replay.
		return t.apply(ctx, offset, r)
	case follow.BeginRound:
		return t.loader.beginRound(ctx, offset)
	case follow.EndLoad:
		return t.loader.end(ctx, r)
	case follow.AbandonLoad:
		if err := t.writer.abandonRanges(action.Cause); err != nil {
			return err
		}
		if s.HasLoad() || s.IsComparing {
			s.NeedResync(action.Cause)
		}
	}
	return nil
}

func (t *tableReplica) takeDescription(ctx context.Context, r *streamformat.Record) error {
	if err := t.schema.follow(ctx, r); err != nil || r.Definition.IsProvisional {
		return err
	}
	t.reviewComparability(r)
	if err := t.schema.attach(ctx, r); err != nil {
		return err
	}
	if err := t.writer.commitMoment(ctx, r); err != nil {
		return err
	}
	return t.fullSchema.takeStructure(ctx, r)
}

func (t *tableReplica) drop(ctx context.Context, r *streamformat.Record, cause string) error {
	if err := t.writer.abandonRanges(cause); err != nil {
		return err
	}
	if err := t.fullSchema.release(ctx, r); err != nil {
		return err
	}
	if err := t.writer.endGap(r); err != nil {
		return err
	}

	s := &t.table.state
	if s.IsComparing {
		s.NeedResync(cause)
	}
	s.NoteDropped(r.MovedTo)
	s.Position, s.Feed.IsIntact = r.Position, false
	return nil
}

// takeChanges carries out the action Apply.
func (t *tableReplica) takeChanges(ctx context.Context, r *streamformat.Record, action follow.Action) error {
	add := (*rowbuffer.Builder).AddChanges
	mayNameLoadedRow := t.table.state.Mode != replica.History && t.writer.buffer.HasLoadedRows()
	canSpool := t.target.Spooler != nil
	if canSpool && r.HasNewRows && t.cfg.Mode == replica.Mirror && t.writer.hidden == nil {
		add, mayNameLoadedRow = (*rowbuffer.Builder).AddNewRows, false
	}

	// The end of the ranges is stored before any change is written. Only the stored state keeps late writers out, which could
	// overwrite the change. It also says which numbers the loaded rows have.
	followsRanges := t.table.stored.TakesRanges() && !t.table.state.TakesRanges()
	if mayNameLoadedRow || followsRanges || t.writer.buffer.HasReceipts() && t.table.state.IsFollowing() {
		if err := t.writer.flush(ctx); err != nil {
			return err
		}
	}
	if err := t.schema.follow(ctx, r); err != nil {
		return err
	}
	if takes := t.table.changeFilter(r.Definition); takes != nil {
		add = func(b *rowbuffer.Builder, r *streamformat.Record) error {
			b.Takes = takes
			return b.AddChanges(r)
		}
	}
	if err := t.writer.feed(ctx, r); err != nil {
		return err
	}
	if t.table.state.IsFollowing() {
		if err := t.writer.noteKeys(r); err != nil {
			return err
		}
		if err := t.writer.fill(r, add); err != nil {
			return err
		}
		t.writer.noteChanges()
	}
	if t.table.state.KeepsPastRows() && t.table.state.IsFollowing() {
		t.table.state.ChangeMillis = r.Millis
	}
	t.table.state.Position = action.Position
	if action.LastChange != nil {
		t.table.state.NoteLastChange(r, action.LastChange)
	}
	return nil
}

func (t *tableReplica) truncate(ctx context.Context, r *streamformat.Record) error {
	if err := t.schema.follow(ctx, r); err != nil {
		return err
	}
	if err := t.writer.flushRows(ctx); err != nil {
		return err
	}
	if t.table.state.IsApplying() {
		t.table.state.NeedLoad("the table was truncated during its load")
	}

	next := t.table.state
	next.Position = r.Position
	next.NoteTruncation(r)
	switch {
	case !next.IsFollowing():
		next.Feed.IsIntact = false
		t.table.state = next
	case next.Mode == replica.History:
		t.table.state = next
		return t.writer.fill(r, func(b *rowbuffer.Builder, r *streamformat.Record) error { return b.AddTruncation(r, "") })
	default:
		return t.writer.removeRows(ctx, next)
	}
	return nil
}
