package sink

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// When a data directory is restored from a backup, its topics begin another history, and its source goes back to the position of the
// backup. The targets stay as they are. A table that has got changes since the backup is ahead, and has to skip those.
//
// Positions alone can't tell the table which changes it has. The eras of positions are counted in the data directory, so after
// a failover the same numbers may name another server's log. And a database that was restored too writes other transactions at
// the same places. So the table skips records until the topic repeats its last change, with the same row, position and log.
// Only that one row is compared, and the changes before it are assumed to be the same too. Schema changes don't move a table's
// position, so the topic must also repeat the table's columns. If the topic passes that position without both, or the source
// reaches the end of its log first, the table is resynced.

const causeOfDoubt = "the data directory was restored, and the binlog or WAL has not repeated the table's last change or schema " +
	"change, as after a failover"

// enterHistory moves the table to the first record that it gets of another history of its topic.
func (t *tableReplica) enterHistory(origin connectapi.Origin, r *streamformat.Record) error {
	if err := t.table.awaitApprovalOfRules(origin, r); err != nil {
		return err
	}

	s := &t.table.state
	if !r.Run.HasLog() || !connectapi.IsSameTopic(s.HistoryID, origin.History) {
		s.EndRejoin()
		t.jump(origin, r)
		return nil
	}

	rejoin := s.RejoinAt(origin, r)

	// The restored source does not know how far that load or comparison has got, so the table needs a new one.
	if s.HasLoad() || s.IsComparing {
		t.jump(origin, r)
	}
	s.Offset, s.RestoredRun, s.Rejoin = origin.Offset, r.Run.ID, rejoin
	return nil
}

// rejoin reports whether the table skips a record of its restored topic. The first record that it does not skip ends its search.
func (t *tableReplica) rejoin(r *streamformat.Record) (isSkipped bool) {
	s := &t.table.state
	s.NoteRepeat(r)

	last, damage := r.LastPosition()
	isBeyond := last.Compare(s.Position) > 0
	switch {
	case damage != nil || t.endsSearch(r):
	case r.Generation != 0:
		return true
	case r.Kind == streamformat.Describe:
		// The table may have followed later DDL, which does not move its position. Taking this older definition would undo
		// that.
		return true
	case !isBeyond:
		t.noteRepeatedInvalid(r)
		return true
	}

	if !s.Rejoin.HasMet || !s.Rejoin.HasShape {
		t.table.noteGap(causeOfDoubt)
	}

	// The table's position belongs to a log that the source no longer follows. It is reset, or the changes that follow would be
	// skipped as repeats.
	if !s.Rejoin.HasMet && !isBeyond {
		s.Position = streamformat.Position{}
	}
	s.EndRejoin()
	return false
}

// endsSearch reports whether the table has to take a record of its restored topic, at whatever position.
func (t *tableReplica) endsSearch(r *streamformat.Record) bool {
	if r.IsCaughtUp || r.FollowsGap || !r.Run.HasLog() {
		return true
	}

	// The restored source resumes a load that was under way at the backup. If the table has ended that load or given it up, the
	// load's writers find that in the stored state.
	isPastLoad := r.Ranges != nil && r.Generation <= t.table.state.Generation
	return !isPastLoad && (follow.BeginsLoadFor(t.cfg.TargetName, r) || slices.Contains(r.Targets, t.cfg.TargetName))
}

// noteRepeatedInvalid asks for a resync if a skipped record is an Invalid. The table may have been resynced for that Invalid before
// the restore. But the restored source does not know that, and sends no further Invalid until a resync has begun.
func (t *tableReplica) noteRepeatedInvalid(r *streamformat.Record) {
	switch {
	case r.Kind != streamformat.Invalid || r.Scope != nil:
	case r.IsRewrite:
		t.table.state.NeedResync(r.Reason)
	default:
		t.table.noteGap(r.Reason)
	}
}

// awaitApprovalOfRules returns an error if a restore may have brought back rules that a user has replaced, which could undo a mask.
func (t *storedTable) awaitApprovalOfRules(origin connectapi.Origin, r *streamformat.Record) error {
	s := &t.state
	if s.Rules == "" || r.Run.Rules == "" || s.Rules == r.Run.Rules {
		return nil
	}

	approval := approvalFor([]byte(origin.Topic + origin.History + r.Run.Rules))
	if slices.ContainsFunc(t.cfg.Approved, func(a string) bool { return a == approval || streamformat.ParseApprovalOfRules(a) > s.Run }) {
		return nil
	}
	return t.blockUntil(approvalError{
		text: "the data directory was restored, and the table has got other rules since the backup. The backup's rules could undo " +
			"a mask or a filter. Apply your present pipeline file, or resume the table to accept the backup's rules",
		approval: approval,
	})
}
