package sink

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
)

// forRows returns the context for a step that changes rows or only stores a state. x may be nil.
func (x *transactions) forRows(ctx context.Context, t *storedTable, hasRows bool) (context.Context, error) {
	if q := x.memberFor(t); q != nil && (hasRows || q.isWritten || x.isCommitting) {
		return x.enter(ctx, q)
	}
	return ctx, nil
}

// forDefinition returns the context for any step that forRows has not put into the transaction. x may be nil.
//
// Such a step, as for DDL, only matters to the transaction if one is open. A target with atomic DDL runs the step in it. Any
// other target can't, and the step would wait for the transaction's locks if that has written the table. So the transaction is
// committed first. This splits a source's transaction that has both written and altered a table.
func (x *transactions) forDefinition(ctx context.Context, t *storedTable) (context.Context, error) {
	q := x.memberFor(t)
	switch {
	case q == nil || x.open == nil || replica.TransactionOf(ctx) != nil:
		return ctx, nil
	case x.traits.HasAtomicDDL:
		return x.enter(ctx, q)
	case q.isWritten:
		return ctx, x.commitWrites(ctx)
	}
	return ctx, nil
}

// memberFor returns the queue of a table if that takes part in the next commit, and otherwise nil. x may be nil.
func (x *transactions) memberFor(t *storedTable) *queue {
	if x == nil || t == nil {
		return nil
	}
	if q := x.queues.byTopic[t.state.Topic]; q != nil && q.isMember {
		return q
	}
	return nil
}

// hasWritten reports whether the target's open transaction has written a table. x may be nil.
func (x *transactions) hasWritten(t *storedTable) bool {
	q := x.memberFor(t)
	return q != nil && q.isWritten
}

// enter returns a context with the target's transaction, and begins that if necessary.
func (x *transactions) enter(ctx context.Context, q *queue) (context.Context, error) {
	if x.open == nil {
		transaction, err := x.transactor.Begin(ctx)
		if err != nil {
			return ctx, err
		}
		x.open, x.calls.isBroken = transaction, false
	}

	q.isWritten = true
	return replica.WithTransaction(ctx, x.open), nil
}

// commitWrites commits the target's transaction, if one is open. After an error, the caller has to call rollBack.
func (x *transactions) commitWrites(ctx context.Context) error {
	if x.open == nil {
		return nil
	}

	if x.calls.isBroken {
		return errTransactionBroken
	}

	transaction := x.open
	x.open = nil
	if err := transaction.Commit(ctx); err != nil {
		return abort(err)
	}
	for _, q := range x.members {
		q.isWritten = false
	}
	return nil
}

// withOpen returns the context for DDL that stores no state. If a transaction of the target is open, the DDL runs in it. On
// another connection it could wait for the transaction's locks for good. x may be nil.
func (x *transactions) withOpen(ctx context.Context) context.Context {
	if x == nil || x.open == nil || !x.traits.HasAtomicDDL {
		return ctx
	}
	return replica.WithTransaction(ctx, x.open)
}
