package sink

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

// When a data directory is restored from a backup, its topics begin another history, and its source goes back to the position of the
// backup. The targets stay as they are. A table that has got changes since the backup is ahead, and has to skip those.
//
// Positions alone can't tell it which those are. Their eras are counted in the data directory, so after a failover the same numbers
// may name another server's log. And a database that was restored too writes other transactions at the same places. So the table
// skips records until the topic repeats its last change, with the same row, position and log. That proves that all before it is the
// same too. If the topic passes that position without the change, or the source reaches the end of its log first, the table is
// resynced.

const causeOfDoubt = "the data directory was restored, and the binlog or WAL has not repeated the table's last change, as after a failover"

// enterHistory moves the table to the first record that it gets of another history of its topic.
func (t *replica) enterHistory(origin connectapi.Origin, r *tablestream.Record) error {
	if err := t.table.awaitApprovalOfRules(origin, r); err != nil {
		return err
	}

	s := &t.table.state
	if r.Run.ID == 0 || !connectapi.IsSameTopic(s.History, origin.History) {
		s.EndRejoin()
		t.jump(origin, r)
		return nil
	}

	rejoin := tablestate.Rejoin{History: origin.History, HasMet: s.IsWhereRunBegins(origin, r)}
	if s.HasLoad() || s.IsComparing { // the source no longer knows of that
		t.jump(origin, r)
	}
	s.Offset, s.RestoredRun, s.Rejoin = origin.Offset, r.Run.ID, rejoin
	return nil
}

// rejoin reports whether the table skips a record of its restored topic. The first record that it does not skip ends its search.
func (t *replica) rejoin(r *tablestream.Record) (isSkipped bool) {
	s := &t.table.state
	if s.IsLastChangeIn(r) || s.IsDropped && r.Kind == tablestream.Drop {
		s.Rejoin.HasMet = true
	}

	last, damage := r.LastPosition()
	isBeyond := last.Compare(s.Position) > 0
	isOwnLoad := follow.BeginsLoadFor(t.cfg.TargetName, r) || slices.Contains(r.Targets, t.cfg.TargetName)
	switch {
	case damage != nil, r.Run.ID == 0, r.FollowsGap, isOwnLoad, r.IsCaughtUp:
	case r.Generation != 0:
		return true
	case r.Kind == tablestream.Describe: // the table may have followed later DDL, which does not move its position
		return true
	case !isBeyond:
		t.noteRepeatedInvalid(r)
		return true
	}

	if !s.Rejoin.HasMet {
		t.table.noteGap(causeOfDoubt)
		if !isBeyond { // the changes that follow must not be taken for repeats
			s.Position = tablestream.Position{}
		}
	}
	s.EndRejoin()
	return false
}

// noteRepeatedInvalid asks for a resync if a skipped record is an Invalid. The table has had one since. But the restored source does
// not know that, and sends no further Invalid until a resync has begun.
func (t *replica) noteRepeatedInvalid(r *tablestream.Record) {
	switch {
	case r.Kind != tablestream.Invalid || r.Scope != nil:
	case r.IsRewrite:
		t.table.state.NeedResync(r.Reason)
	default:
		t.table.noteGap(r.Reason)
	}
}

// awaitApprovalOfRules returns an error if a restore may have brought back rules that a user has replaced, which could undo a mask.
func (t *storedTable) awaitApprovalOfRules(origin connectapi.Origin, r *tablestream.Record) error {
	s := &t.state
	if s.Run == 0 || r.Run.ID == 0 || s.Rules == r.Run.Rules {
		return nil
	}

	sum := sha256.Sum256([]byte(origin.Topic + origin.History + r.Run.Rules))
	approval := hex.EncodeToString(sum[:6])
	if slices.ContainsFunc(t.cfg.Approved, func(a string) bool { return a == approval || tablestream.ParseApprovalOfRules(a) > s.Run }) {
		return nil
	}
	return t.blockUntil(approvalError{
		text: "the data directory was restored, and the table has got other rules since the backup. The backup's rules could undo " +
			"a mask or a filter. Apply your present pipeline file, or resume the table to accept the backup's rules",
		approval: approval,
	})
}
