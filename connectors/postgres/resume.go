package postgres

import (
	"cmp"
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/slots"
	"github.com/penstockio/penstock/internal/settingname"
)

// lostLogError says that the server can't send the changes after the offset.
type lostLogError struct {
	reason, advice string
	isSlotMissing  bool
	isReplaced     bool // the server may lack data that was read from it
}

func (e *lostLogError) Error() string {
	return e.reason + ". To go on, " + e.advice
}

func lostLog(s *config.Settings, format string, args ...any) *lostLogError {
	return &lostLogError{reason: fmt.Sprintf(format, args...), advice: s.NewSnapshotAdvice()}
}

// replacedLog is lostLog for a server that looks restored or replaced.
func replacedLog(s *config.Settings, format string, args ...any) *lostLogError {
	lost := lostLog(s, format, args...)
	lost.isReplaced = true
	return lost
}

// fitOffset makes sure that the slot has all changes after the offset, and that they belong to those before it. Where the
// server has changed in a way that is allowed, it adjusts the offset.
func (t *task) fitOffset(ctx context.Context, r *server.Replication) (*server.Slot, error) {
	s, o := t.settings, &t.offset

	slot, err := slots.Await(ctx, s, t.conn)
	if err != nil {
		return nil, err
	}
	if slot == nil {
		lost := lostLog(s, "slot %s does not exist on %s, so the changes after %s are gone. It was dropped, perhaps together with "+
			"an earlier connector of this name, or the server is another one. If the offset is Debezium's, slot.name must be "+
			"that of Debezium's slot", s.Slot, t.conn.Address(), o.Position)
		if t.replicas != nil {
			lost.reason = fmt.Sprintf("the pipeline's replication slot %s does not exist on %s, so the changes after %s are gone. "+
				"Somebody has dropped it, or a failover or an upgrade has lost it", s.Slot, t.conn.Address(), o.Position)
		}
		lost.isSlotMissing = true
		lost.isReplaced, err = t.lacksSentLog(r)
		return nil, cmp.Or[error](err, lost)
	}
	if slot.IsLost {
		return nil, lostLog(s, "%s", slots.DescribeLoss(s.Slot, slot))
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

// lacksSentLog reports whether a server without the slot is another one than that of the offset, or an earlier state of it.
func (t *task) lacksSentLog(r *server.Replication) (bool, error) {
	o := &t.offset
	if t.replicas == nil || o.System != r.System {
		return o.System != "", nil
	}
	if o.Timeline != r.Timeline {
		fork, err := r.EndOfTimeline(o.Timeline)
		return fork < o.Sent, err
	}

	end, err := t.conn.LogEnd()
	return end < o.Position, err
}

func (t *task) fitSystem(r *server.Replication, slot *server.Slot) error {
	o := &t.offset
	if o.System == "" || o.System == r.System {
		return nil
	}

	reason := fmt.Sprintf("the server at %s is another cluster (system identifier %s) than the one of the offset (%s)",
		r.Address(), r.System, o.System)
	if t.settings.OnMismatch != "trust_slot" {
		lost := replacedLog(t.settings, "%s", reason)
		lost.advice = "check " + settingname.Of("database.hostname") +
			". If pg_upgrade has made the cluster and kept the slot, start the connector once " +
			"with offset.mismatch.strategy=trust_slot. Otherwise " + lost.advice
		return lost
	}

	t.skipTo(slot.Confirmed, reason)
	o.History, o.Tables = offsets.History{}, offsets.StreamedTables{}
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
		return fmt.Errorf("the standby %s is still on timeline %d, and the offset on %d, so %w",
			r.Address(), r.Timeline, o.Timeline, server.ErrNotYet)
	case fork == 0:
		return replacedLog(t.settings, "the offset is on timeline %d, but the server at %s is on timeline %d, which does not come from "+
			"it. Check that it is the present primary", o.Timeline, r.Address(), r.Timeline)
	case o.IsStandby && slot.Confirmed > fork: // it was promoted while the task was reading from it
		return nil
	case o.Sent > fork:
		return replacedLog(t.settings, "the server at %s has left timeline %d at %s, but changes up to %s were sent. Consumers have "+
			"changes that this server lacks. To prevent that at a failover, set synchronized_standby_slots on the primary",
			r.Address(), o.Timeline, fork, o.Sent)
	}

	t.log.Info("the server is on a new timeline", "before", o.Timeline, "now", r.Timeline, "since", fork.String())
	o.Position = min(o.Position, fork)
	if o.Partial.Commit >= fork { // none of its changes was captured
		o.Partial = offsets.PartialTransaction{}
	}
	if o.Last.Commit >= fork {
		o.Partial, o.LastCommit = offsets.PartialTransaction{}, min(o.LastCommit, fork)
		o.ForgetLast()
	}
	return nil
}

func (t *task) checkLogEnd(r *server.Replication, slot *server.Slot) error {
	position := max(t.offset.Position, t.offset.Partial.Commit)
	switch {
	case position <= slot.LogEnd:
		return nil
	case r.IsStandby:
		return fmt.Errorf("the standby %s has replayed its WAL up to %s, and the offset is at %s, so %w",
			r.Address(), slot.LogEnd, position, server.ErrNotYet)
	}
	return replacedLog(t.settings, "the WAL of the server at %s ends at %s, before the offset at %s. It was restored from a backup, "+
		"or is another server", r.Address(), slot.LogEnd, position)
}

// fitPosition returns an error if the slot is ahead of the offset, unless that is allowed. The server would leave out what lies between.
func (t *task) fitPosition(slot *server.Slot) error {
	s, o := t.settings, &t.offset
	if o.LacksCommit {
		o.Position, o.LacksCommit = slot.Confirmed, false
	}
	if slot.Confirmed <= o.Position {
		return nil
	}

	reason := fmt.Sprintf("slot %s is at %s, ahead of the offset at %s, so the changes in between can't be read. The slot was "+
		"recreated, or someone else has read or advanced it", s.Slot, slot.Confirmed, o.Position)
	if acceptsGapAfter(s, o) {
		t.skipTo(slot.Confirmed, reason)
		return nil
	}

	lost := lostLog(s, "%s", reason)
	lost.advice += ". If you are sure that nothing lies in between, start the connector once with offset.mismatch.strategy=trust_slot"
	return lost
}

// acceptsGapAfter reports whether the task goes on from a slot that is ahead of an offset.
func acceptsGapAfter(s *config.Settings, o *offsets.Offset) bool {
	wasMovedByDriver := o.System == "" && s.FlushMode == "connector_and_driver" // Debezium does that while tables are quiet
	return s.OnMismatch == "trust_slot" || s.OnMismatch == "trust_greater_lsn" || wasMovedByDriver
}

// skipTo moves the offset, although that may lose changes.
func (t *task) skipTo(position pgoutput.LSN, reason string) {
	text := fmt.Sprintf("%s. As configured, the task goes on from %s, and changes may be missing", reason, position)
	t.status.Count(skippedGaps, cdc.Warning{Subject: t.settings.Slot, Message: text})
	t.status.ShowTaskLoss(relational.CodeChangesSkipped, relational.Rebuild, "%s", text)
	if t.replicas != nil {
		t.replicas.LoseLog(reason)
	}
	t.offset.Position = position
	t.offset.ForgetLast()
}

// replaceDroppedSlot goes on from a new slot after slot.drop.on.stop has dropped the last one.
func (t *task) replaceDroppedSlot(ctx context.Context) error {
	v, err := t.openFirstView(ctx, 1)
	if err != nil {
		return err
	}
	defer v.close()

	t.skipTo(v.position, "slot "+t.settings.Slot+" was dropped when the task stopped (slot.drop.on.stop)")
	t.offset.History, t.offset.Publications = v.history, v.publications
	return t.out.Flush(ctx)
}
