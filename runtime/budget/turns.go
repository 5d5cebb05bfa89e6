package budget

import "context"

// TakeTurn waits until the task may convert records, unless it has the turn already. That is when few other tasks of the
// owner do so, and their outgoing records leave room. It returns an error if ctx ends while it waits, or if the account
// was stopped.
func (a *Account) TakeTurn(ctx context.Context) error {
	if a == nil || a.hasTurn {
		return nil
	}
	return a.takeTurn(ctx)
}

func (a *Account) takeTurn(ctx context.Context) error {
	b := a.budget
	if err := a.enter(ctx, b.turns); err != nil {
		return err
	}

	// The turn comes first. Otherwise all tasks could find room before any of them has filled it.
	if err := a.waitForOutgoing(ctx); err != nil {
		<-b.turns
		return err
	}
	a.hasTurn = true
	return nil
}

func (a *Account) waitForOutgoing(ctx context.Context) error {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	mustWait := func() bool { return a.stopped == nil && b.used[Outgoing] >= b.limit/outgoingPart }
	if mustWait() {
		defer a.beginWait("the records of its tasks to be taken by their plugins or by the broker")()
	}
	for mustWait() {
		if err := b.waitForRelease(ctx); err != nil {
			return err
		}
	}
	return a.stopped
}

// EndTurn lets another task have the turn, if this one has it. What the task keeps of its work must be charged before.
func (a *Account) EndTurn() {
	if a != nil && a.hasTurn {
		a.hasTurn = false
		<-a.budget.turns
	}
}

// Decompress calls f while few other batches of the owner are decompressed, unless ctx ends before. f must not wait.
func (a *Account) Decompress(ctx context.Context, f func()) error {
	if err := a.enter(ctx, a.budget.decompressions); err != nil {
		return err
	}
	defer func() { <-a.budget.decompressions }()

	f()
	return nil
}

// enter waits until it can add an element to turns.
func (a *Account) enter(ctx context.Context, turns chan<- struct{}) error {
	select {
	case turns <- struct{}{}:
		return nil
	default:
	}

	defer a.waits.Begin("its turn among the tasks of user " + a.budget.owner + ", of which only a few convert records at once")()
	select {
	case turns <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
