package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// lostLogError says that the server can't send the changes after the offset.
type lostLogError struct {
	reason, advice string
	isSlotMissing  bool
}

func (e *lostLogError) Error() string {
	return e.reason + ". To go on, " + e.advice
}

func (s *settings) lostLog(format string, args ...any) *lostLogError {
	return &lostLogError{reason: fmt.Sprintf(format, args...), advice: s.NewSnapshotAdvice()}
}

// checkSlotKind returns an error if the connector can't use a slot, whatever its position.
func (s *settings) checkSlotKind(slot *server.Slot) error {
	var problem string
	switch {
	case slot.Plugin == "":
		problem = "is a physical slot, which a standby or a backup uses"
	case slot.Database != s.target.Database:
		problem = "belongs to the database " + slot.Database
	case slot.Plugin != "pgoutput":
		problem = "has the plugin " + slot.Plugin + ", but the connector reads pgoutput"
	case slot.IsTwoPhase:
		problem = "was made with two_phase, so it sends transactions before they commit"
	case slot.IsTemporary && !slot.IsSynced:
		problem = "is a temporary slot of another session"
	default:
		return nil
	}

	return connectapi.ConfigError("slot.name", fmt.Errorf("slot %s %s. Choose another slot.name, or if nobody needs it, run %s",
		s.Slot, problem, server.DropSlotSQL(s.Slot)))
}

// checkSlotHolder returns an error if a slot is in use.
func (s *settings) checkSlotHolder(slot *server.Slot) error {
	if slot.HolderPID == 0 {
		return nil
	}

	other, isPenstock := strings.CutPrefix(slot.HolderApplication, server.ApplicationPrefix)
	if isPenstock && slot.HolderApplication != s.target.Application {
		return connectapi.ConfigError("slot.name", fmt.Errorf("the connector %s reads slot %s. Each connector needs a slot of its "+
			"own: choose another slot.name, or stop the other connector", other, s.Slot))
	}
	return fmt.Errorf("slot %s is in use by process %d (%s), so %w. If that is a session whose client is gone, end it with "+
		"SELECT pg_terminate_backend(%[2]d)", s.Slot, slot.HolderPID, slot.HolderApplication, errNotYet)
}

// awaitSlot returns the connector's slot, or nil if there is none. It gives the last session a moment to release it.
func (s *settings) awaitSlot(ctx context.Context, conn *server.Conn) (*server.Slot, error) {
	const patience = 2 * time.Second

	for started := time.Now(); ; {
		slot, err := conn.Slot(s.Slot)
		if slot == nil {
			return nil, err
		}
		if err := s.checkSlotKind(slot); err != nil {
			return nil, err
		}
		if slot.IsSynced && conn.IsStandby {
			return nil, fmt.Errorf("slot %s on %s is a copy that can be read once that standby is promoted, so %w",
				s.Slot, conn.Address(), errNotYet)
		}

		if err = s.checkSlotHolder(slot); err == nil {
			return slot, nil
		}
		if time.Since(started) > patience || !wait.Sleep(ctx, 20*time.Millisecond) {
			return nil, err
		}
	}
}

// describeLoss returns the reason why the server has invalidated a slot, with the setting that prevents it.
func describeLoss(name string, slot *server.Slot) string {
	cause := "it kept more log than max_slot_wal_keep_size allows; raise that"
	switch slot.LostReason {
	case "rows_removed":
		cause = "the primary has removed rows that it needed; set hot_standby_feedback=on and primary_slot_name on the standby"
	case "wal_level_insufficient":
		cause = "the primary ran without wal_level=logical; set that"
	case "idle_timeout":
		cause = "it was not read for longer than idle_replication_slot_timeout; raise that"
	}
	if slot.LostReason != "" {
		cause += " (" + slot.LostReason + ")"
	}
	return "the server has invalidated slot " + name + ": " + cause
}

// fitOffset makes sure that the slot has all changes after the offset, and that they belong to those before it. Where the
// server has changed in a way that is allowed, it adjusts the offset.
func (t *task) fitOffset(ctx context.Context, r *server.Replication) (*server.Slot, error) {
	s, o := t.settings, &t.offset

	slot, err := s.awaitSlot(ctx, t.conn)
	if err != nil {
		return nil, err
	}
	if slot == nil {
		lost := s.lostLog("slot %s does not exist on %s, so the changes after %s are gone. It was dropped, perhaps together with "+
			"an earlier connector of this name, or the server is another one. If the offset is Debezium's, slot.name must be "+
			"that of Debezium's slot", s.Slot, t.conn.Address(), o.position)
		lost.isSlotMissing = true
		return nil, lost
	}
	if slot.IsLost {
		return nil, s.lostLog("%s", describeLoss(s.Slot, slot))
	}

	for _, check := range []func(*server.Replication, *server.Slot) error{t.fitSystem, t.fitTimeline, t.checkLogEnd} {
		if err := check(r, slot); err != nil {
			return nil, err
		}
	}
	if err := t.fitPosition(slot); err != nil {
		return nil, err
	}

	o.System, o.Timeline, o.IsStandby = r.System, r.Timeline, r.IsStandby
	return slot, nil
}

func (t *task) fitSystem(r *server.Replication, slot *server.Slot) error {
	o := &t.offset
	if o.System == "" || o.System == r.System {
		return nil
	}

	reason := fmt.Sprintf("the server at %s is another cluster (system identifier %s) than the one of the offset (%s)",
		r.Address(), r.System, o.System)
	if t.settings.OnMismatch != "trust_slot" {
		lost := t.settings.lostLog("%s", reason)
		lost.advice = "check database.hostname. If pg_upgrade has made the cluster and kept the slot, start the connector once " +
			"with offset.mismatch.strategy=trust_slot. Otherwise " + lost.advice
		return lost
	}

	t.skipTo(slot.Confirmed, reason)
	o.history, o.Tables = history{}, seenTables{}
	return nil
}

// fitTimeline finds out whether a server that was promoted, or recovered to a point in time, has all that was sent.
func (t *task) fitTimeline(r *server.Replication, slot *server.Slot) error {
	o := &t.offset
	if o.Timeline == 0 || o.Timeline == r.Timeline {
		return nil
	}

	fork, err := r.EndOfTimeline(o.Timeline)
	switch {
	case err != nil:
		return err
	case fork == 0 && r.IsStandby && r.Timeline < o.Timeline:
		return fmt.Errorf("the standby %s is still on timeline %d, and the offset on %d, so %w", r.Address(), r.Timeline, o.Timeline, errNotYet)
	case fork == 0:
		return t.settings.lostLog("the offset is on timeline %d, but the server at %s is on timeline %d, which does not come from "+
			"it. Check that it is the present primary", o.Timeline, r.Address(), r.Timeline)
	case o.IsStandby && slot.Confirmed > fork: // it was promoted while the task was reading from it
		return nil
	case o.Sent > fork:
		return t.settings.lostLog("the server at %s has left timeline %d at %s, but changes up to %s were sent. Consumers have "+
			"changes that this server lacks. To prevent that at a failover, set synchronized_standby_slots on the primary",
			r.Address(), o.Timeline, fork, o.Sent)
	}

	t.log.Info("the server is on a new timeline", "before", o.Timeline, "now", r.Timeline, "since", fork.String())
	o.position = min(o.position, fork)
	if o.Partial.Commit >= fork { // none of its changes was captured
		o.Partial = partialTransaction{}
	}
	if o.Last.Commit >= fork {
		o.Partial, o.LastCommit = partialTransaction{}, min(o.LastCommit, fork)
		o.forgetLast()
	}
	return nil
}

func (t *task) checkLogEnd(r *server.Replication, slot *server.Slot) error {
	position := max(t.offset.position, t.offset.Partial.Commit)
	switch {
	case position <= slot.LogEnd:
		return nil
	case r.IsStandby:
		return fmt.Errorf("the standby %s has replayed its log up to %s, and the offset is at %s, so %w",
			r.Address(), slot.LogEnd, position, errNotYet)
	}
	return t.settings.lostLog("the log of the server at %s ends at %s, before the offset at %s. It was restored from a backup, "+
		"or is another server", r.Address(), slot.LogEnd, position)
}

// fitPosition returns an error if the slot is ahead of the offset, unless that is allowed. The server would leave out what lies between.
func (t *task) fitPosition(slot *server.Slot) error {
	s, o := t.settings, &t.offset
	if o.lacksCommit {
		o.position, o.lacksCommit = slot.Confirmed, false
	}
	if slot.Confirmed <= o.position {
		return nil
	}

	reason := fmt.Sprintf("slot %s is at %s, ahead of the offset at %s, so the changes in between can't be read. The slot was "+
		"created anew, or someone else has read or advanced it", s.Slot, slot.Confirmed, o.position)
	if s.acceptsGapAfter(o) {
		t.skipTo(slot.Confirmed, reason)
		return nil
	}

	lost := s.lostLog("%s", reason)
	lost.advice += ". If you are sure that nothing lies in between, start the connector once with offset.mismatch.strategy=trust_slot"
	return lost
}

// acceptsGapAfter reports whether the task goes on from a slot that is ahead of an offset.
func (s *settings) acceptsGapAfter(o *offset) bool {
	wasMovedByDriver := o.System == "" && s.FlushMode == "connector_and_driver" // Debezium does that while tables are quiet
	return s.OnMismatch == "trust_slot" || s.OnMismatch == "trust_greater_lsn" || wasMovedByDriver
}

// skipTo moves the offset, although that may lose changes.
func (t *task) skipTo(position pgoutput.LSN, reason string) {
	text := fmt.Sprintf("%s. As configured, the task goes on from %s, and changes may be missing", reason, position)
	t.status.Count(skippedGaps, cdc.Warning{Subject: t.settings.Slot, Message: text})
	t.status.ShowTaskLoss(relational.CodeChangesSkipped, relational.Rebuild, "%s", text)
	t.offset.position = position
	t.offset.forgetLast()
}

// replaceDroppedSlot goes on from a new slot after slot.drop.on.stop has dropped the last one.
func (t *task) replaceDroppedSlot(ctx context.Context) error {
	v, err := t.openFirstView(ctx, 1)
	if err != nil {
		return err
	}
	defer v.close()

	t.skipTo(v.position, "slot "+t.settings.Slot+" was dropped when the task stopped (slot.drop.on.stop)")
	t.offset.history, t.offset.Publications = v.history, v.publications
	return t.out.Flush(ctx)
}
