package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/internal/engine/sink/errclass"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/follow"
)

// If the task keeps transactions whole, a table that fails holds the others back, since no commit is complete without it. The
// target's transaction is rolled back, and the tables that it had written read their records again when the failed one is tried
// again. Meanwhile they show as paused.
//
// A change that the target will never take would stop all tables for good. So a table leaves the others as soon as its topic has a
// later load, which a user asks for with a resync. It then gets past its failure as any table does without transactions.

// notOursError marks the error of a table that the task may not write, so that no reader expects it to be consistent.
type notOursError struct{ error }

func (e notOursError) Unwrap() error { return e.error }

// noteError is called with any error of a table, before the table is failed. x may be nil.
func (x *transactions) noteError(t *topic, err error) {
	if x == nil {
		return
	}

	q := x.queues.of(t.partition.Topic)
	switch {
	case !errclass.Is(err, errclass.Away):
		if q.isMember {
			x.rollBack(q)
			x.dismiss(q)
		}
		x.noteRewind(t)
	case q.isMember:
		x.rollBack(nil)
		x.queues.resumeHeld()
		return
	}

	_, isForeign := errors.AsType[notOursError](err)
	if errclass.Is(err, errclass.Aborted) || isForeign || errors.Is(err, errRenamePending) || q.apartUntil > t.last {
		q.isApart = true
		x.queues.resumeHeld()
	}
}

// rollBack undoes the target's transaction. The tables that it had written are held, except for one that the caller rewinds.
func (x *transactions) rollBack(except *queue) {
	if x.open != nil {
		x.open.Rollback()
		x.open = nil
	}

	for _, q := range slices.Clone(x.members) {
		if !q.isWritten || q == except {
			continue
		}

		t := x.dispatcher.topics[q.partition.Topic]
		x.dispatcher.postpone(t, t.heldFrom)
		t.hold.Release()
		t.forget()
		x.dismiss(q)
		q.isHeld = true
	}
}

func (x *transactions) dismiss(q *queue) {
	q.isMember, q.isNewMember, q.isWritten = false, false, false
	x.members = slices.DeleteFunc(x.members, func(member *queue) bool { return member == q })
}

// resumeHeld asks for the records of the tables that rollBack has held. They are behind, and so they are pending.
func (qs *queueSet) resumeHeld() {
	for _, q := range qs.pending {
		if q.isHeld {
			q.isHeld = false
			qs.task.Resume(q.partition)
		}
	}
}

// obstacle returns a table whose failure holds the others back, or nil.
func (x *transactions) obstacle() *topic {
	for _, q := range slices.Concat(x.queues.pending, x.members) {
		t := x.dispatcher.topics[q.partition.Topic]
		if t != nil && t.hasFailed() && (q.isMember || q.isAwaited()) {
			return t
		}
	}
	return nil
}

// BeginBatch looks for a later load of the table that holds the others back. It has to look here, since the records of a failed
// table are not passed on.
func (x *transactions) BeginBatch(_ context.Context, records *connectapi.Records) error {
	t := x.obstacle()
	if t == nil {
		return nil
	}

	q := x.queues.of(t.partition.Topic)
	for record := range records.All() {
		if record.Original.Topic != t.partition.Topic || record.Original.Offset <= t.failedAt {
			continue
		}
		if r, err := tablestream.Decode(record.Value.Encoded(), t.definition); err != nil || !follow.BeginsLoadFor(x.cfg.TargetName, r) {
			continue
		}

		if q.apartUntil = record.Original.Offset; !q.isMember {
			q.isApart = true
			x.queues.resumeHeld()
			x.status.noteChange()
		}
	}
	return nil
}

// hasLaterLoad reports whether the topic of a failed table has a load after the record that it takes. x may be nil.
func (x *transactions) hasLaterLoad(t *storedTable) bool {
	return x != nil && x.queues.of(t.state.Topic).apartUntil >= max(t.state.Offset, 1)
}

// mayHaveGoneOnWithout reports whether the other tables may be ahead of one that gets its new name only now. x may be nil.
func (x *transactions) mayHaveGoneOnWithout(topic string) bool {
	return x != nil && (x.queues.of(topic).isApart || x.current == nil || x.current.Millis < x.openedAt.UnixMilli())
}

// isJoining reports whether a table is not known to be consistent with the others. x may be nil.
func (x *transactions) isJoining(t *storedTable) bool {
	return x != nil && (t.state.IsJoining || t.stored.IsJoining || x.queues.of(t.state.Topic).isNewMember)
}

// amendStatus returns the statuses of the tables with what the transactions add to them. x may be nil.
func (x *transactions) amendStatus(tables []connectapi.TableStatus) []connectapi.TableStatus {
	if x == nil {
		return tables
	}

	obstacle := x.obstacle()
	if obstacle == nil {
		tables = slices.DeleteFunc(tables, func(s connectapi.TableStatus) bool {
			t := x.dispatcher.topics[s.Topic]
			return x.queues.of(s.Topic).needsListing && !t.hasFailed() && !t.isBusy()
		})
	} else {
		tables = x.withPausedTables(tables, obstacle)
	}

	for i := range tables {
		if x.queues.of(tables[i].Topic).isWritten {
			tables[i].Taken = x.dispatcher.topics[tables[i].Topic].last + 1
		}
	}
	return tables
}

// withPausedTables shows all tables but one as paused, also those that have not got to open their replicas.
func (x *transactions) withPausedTables(tables []connectapi.TableStatus, obstacle *topic) []connectapi.TableStatus {
	for name, q := range x.queues.byTopic {
		t := x.dispatcher.topics[name]
		isReported := t != nil && (t.replica != nil || t.failure != nil)
		if !isReported && q.definition != nil && !x.catalog.ignores(q.definition.Name) {
			tables = append(tables, connectapi.TableStatus{Topic: name, Table: q.definition.Name.String()})
		}
	}

	cause := fmt.Sprintf("it waits for table %s, which can't be written, so that transactions stay whole", obstacle.definition.Name)
	for i := range tables {
		switch s := &tables[i]; s.State {
		case connectapi.TableFailed, connectapi.TablePaused, connectapi.TableDropped:
		default:
			s.State, s.Cause, s.NeedsLoad = connectapi.TablePaused, cause, false
		}
	}
	return tables
}
