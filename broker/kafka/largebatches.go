package kafka

import "context"

// The first batch of a response is returned whole, whatever the fetch budget says. So that one user's connections can't each
// hold a copy of a huge batch, only a few of them may at a time. The others wait, or get a response without it.

// largeBatch is the size above which a batch needs a turn, unless the response's reservation covers it. While the budget is
// used up, that size is the minimum of a response.
const largeBatch = 2 << 20

// limitFirstBatch keeps the next read from copying a large batch, unless the request has a turn.
func (f *fetchRequest) limitFirstBatch(reserved int) {
	limit := max(reserved, largeBatch)
	if budget := &f.server.fetchBudget; budget.inUse() > budget.size {
		limit = max(reserved, budget.minimum)
	}
	if f.endTurn != nil {
		limit = 0
	}
	for i := range f.cursors {
		f.cursors[i].MaxFirstBatch = limit
	}
}

// waitForTurn waits until one of the user's turns is free, and takes it. It returns without one if ctx ends first.
func (f *fetchRequest) waitForTurn(ctx context.Context) {
	turns := f.server.largeBatchTurns.of(f.request.session.User)
	select {
	case turns <- struct{}{}: // also for a client that does not want to wait
	default:
		select {
		case turns <- struct{}{}:
		case <-ctx.Done():
			return
		}
	}
	f.endTurn = func() { <-turns }
}

func (f *fetchRequest) releaseTurn() {
	if f.endTurn != nil {
		f.endTurn()
		f.endTurn = nil
	}
}
