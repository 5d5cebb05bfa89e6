package sink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// If the task keeps transactions whole, a table that fails holds the others back, since no commit is complete without it. The
// target's transaction is rolled back, and the tables that it had written read their records again when the failed one is tried
// again. Meanwhile they show as paused.
//
// A change that the target will never take would stop all tables for good. So a table leaves the others as soon as its topic has a
// later load, which a user asks for with a resync. It then gets past its failure as any table does without transactions.

// notOursError is the error of a table that the task may not write. The other tables go on without such a table, since no
// reader expects it to be consistent with them.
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

	if q.staysInStep {
		return
	}
	_, isForeign := errors.AsType[notOursError](err)
	awaitsOtherName := errors.Is(err, errRenamePending) || errors.Is(err, errReturnPending)
	if errclass.Is(err, errclass.Aborted) || isForeign || awaitsOtherName || q.apartUntil > t.last {
		q.isApart = true
		x.queues.resumeHeld()
	}
}

// noteRestart is called before a table begins again from its stored state, although it has not failed. x may be nil.
func (x *transactions) noteRestart(t *topic) {
	if x == nil {
		return
	}

	if q := x.queues.of(t.partition.Topic); q.isMember {
		x.rollBack(q)
		x.dismiss(q)
		x.queues.resumeHeld()
	}
}

// rollBack undoes the target's transaction. The tables that it had written must read their records again, so their topics are
// held until resumeHeld. The caller does that itself for the table except, which may be nil.
func (x *transactions) rollBack(except *queue) {
	if x.open != nil {
		x.open.Rollback()
		x.open = nil
	}

	for _, q := range slices.Clone(x.members) {
		if q.isWritten && q != except {
			x.rewind(q)
		}
	}
}

// rewind discards what a member has not stored. Its records come again after resumeHeld.
func (x *transactions) rewind(q *queue) {
	t := x.dispatcher.topics[q.partition.Topic]
	x.dispatcher.postpone(t, t.heldFrom)
	t.hold.Release()
	t.forget()
	x.dismiss(q)
	q.isHeld = true
}

func (x *transactions) dismiss(q *queue) {
	q.isMember, q.isNewMember, q.isWritten = false, false, false
	x.members = slices.DeleteFunc(x.members, func(member *queue) bool { return member == q })
}

// resumeHeld resumes the topics of the tables that rollBack has held. Those tables are behind the commits, so all of them are
// in pending.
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
	for _, q := range slices.SortedFunc(maps.Keys(x.resyncs.loading), compareQueues) {
		t := x.dispatcher.topics[q.partition.Topic]
		if t != nil && (t.hasFailed() || t.replica != nil && t.replica.table.stored.Phase() == follow.AwaitingLoad) {
			return t
		}
	}

	for _, q := range slices.Concat(x.queues.pending, x.members) {
		t := x.dispatcher.topics[q.partition.Topic]
		if t != nil && t.hasFailed() && (q.isMember || q.isAwaited()) {
			return t
		}
	}
	return nil
}

// BeginBatch looks for a later load of the table that holds the others back, and on the way back for that of any table. It has
// to look here, since the records of a topic that has failed or was cut off are not passed on.
func (x *transactions) BeginBatch(_ context.Context, records *connectapi.Records) error {
	obstacle := x.obstacle()
	if obstacle == nil && !x.resyncs.isWayBack {
		return nil
	}

	for record := range records.All() {
		origin := record.Original
		q, t := x.queues.byTopic[origin.Topic], x.dispatcher.topics[origin.Topic]
		if q == nil || q.cutOff == nil && (t == nil || t.failure == nil) {
			continue
		}
		r, err := streamformat.Decode(record.Value.Encoded(), q.definition)
		if err != nil || !follow.BeginsLoadFor(x.cfg.TargetName, r) {
			continue
		}

		x.noteLoad(q, origin, r)
		if obstacle == nil || t != obstacle || origin.Offset <= t.failedAt || q.staysInStep {
			continue
		}
		if q.apartUntil = origin.Offset; !q.isMember {
			q.isApart = true
			x.queues.resumeHeld()
			x.status.noteChange()
		}
	}
	return nil
}

// mayHaveGoneOnWithout reports whether the other tables may have committed transactions without a table that is only now
// renamed to a topic's name. That table then has to catch up before it counts as consistent. x may be nil.
func (x *transactions) mayHaveGoneOnWithout(topic string) bool {
	return x != nil && (x.queues.of(topic).isApart || x.current == nil || x.current.Millis < x.openedAt.UnixMilli())
}

// isJoining reports whether a table is not known to be consistent with the others. x may be nil.
func (x *transactions) isJoining(t *storedTable) bool {
	return x != nil && (t.state.IsJoining || t.stored.IsJoining || x.queues.of(t.state.Topic).isNewMember)
}

// isApart reports whether the other tables commit without waiting for a table. x may be nil.
func (x *transactions) isApart(t *topic) bool {
	return x != nil && x.queues.of(t.partition.Topic).isApart
}

// amendStatus returns the statuses of the tables with what the transactions add to them. x may be nil.
func (x *transactions) amendStatus(tables []connectapi.TableStatus) []connectapi.TableStatus {
	if x == nil {
		return tables
	}

	switch obstacle := x.obstacle(); {
	case obstacle != nil:
		const cause = "it waits for table %s, which can't be written, so that transactions stay whole"
		tables = x.withWaitingTables(tables, connectapi.TablePaused, fmt.Sprintf(cause, obstacle.definition.Name))
	case x.resyncs.holdsTables():
		const cause = "it waits for the resync of another table, so that transactions stay whole"
		tables = x.withWaitingTables(tables, connectapi.TableResyncing, cause)
	default:
		tables = slices.DeleteFunc(tables, func(s connectapi.TableStatus) bool {
			t := x.dispatcher.topics[s.Topic]
			return x.queues.of(s.Topic).needsListing && !t.hasFailed() && !t.isBusy()
		})
	}

	for i := range tables {
		if x.queues.of(tables[i].Topic).isWritten {
			tables[i].Taken = x.dispatcher.topics[tables[i].Topic].last + 1
		}
	}
	return tables
}

// withWaitingTables gives a state and a cause to the tables that wait, also to those that have not got to open their replicas.
func (x *transactions) withWaitingTables(
	tables []connectapi.TableStatus, state connectapi.TableState, cause string,
) []connectapi.TableStatus {
	for name, q := range x.queues.byTopic {
		t := x.dispatcher.topics[name]
		isReported := t != nil && t.hasStatus()
		if isReported || q.definition == nil || x.catalog.ignores(q.definition.Name) {
			continue
		}

		status := connectapi.TableStatus{Topic: name, Table: q.definition.Name.String()}
		if t != nil {
			status.VisibleRows = t.former.VisibleRows
		}
		tables = append(tables, status)
	}

	for i := range tables {
		switch s := &tables[i]; s.State {
		case connectapi.TableFailed, connectapi.TablePaused, connectapi.TableDropped:
		default:
			if s.State == "" || x.queues.of(s.Topic).stage != resyncLoading {
				s.State, s.Cause, s.NeedsLoad = state, cause, false
			}
		}
	}
	return tables
}
