package kafka

import "context"

// The first batch of a response is returned whole, whatever the fetch budget says. So that one user's connections can't each
// hold a copy of a huge batch, only a few of them may at a time. The others wait, or get a response without it.

// largeBatch is the size above which a batch needs a turn, unless the response's reservation covers it. While the budget is
// used up, that size is the minimum of a response.
const largeBatch = 2 << 20

// largeBatchTurn is the right of a response to hold a large batch. The zero value is none.
type largeBatchTurn struct{ turns chan struct{} }

// maxFirstBatch returns the size of the largest first batch that a read may copy, or 0 if there is no limit.
func (t *largeBatchTurn) maxFirstBatch(budget *fetchBudget, reserved int) int {
	switch {
	case t.turns != nil:
		return 0
	case budget.inUse() > budget.size:
		return max(reserved, budget.minimum)
	}
	return max(reserved, largeBatch)
}

// await waits until one of the user's turns is free, and takes it. It returns without one if ctx ends first.
func (t *largeBatchTurn) await(ctx context.Context, r *request) {
	turns := r.conn.server.largeBatchTurns.of(r.session.User)
	select {
	case turns <- struct{}{}: // also for a client that does not want to wait
	default:
		select {
		case turns <- struct{}{}:
		case <-ctx.Done():
			return
		}
	}
	t.turns = turns
}

func (t *largeBatchTurn) release() {
	if t.turns != nil {
		<-t.turns
		t.turns = nil
	}
}
