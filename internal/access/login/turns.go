package login

import (
	"context"
	"net/netip"
	"slices"
	"sort"
	"sync"
	"time"
)

// turns lets a few passwords be checked at a time. An attempt waits behind those from networks with fewer attempts that
// were wrong or are not checked yet. So whoever guesses delays only the logins from its own network.
type turns struct {
	mu        sync.Mutex
	free      int
	waiting   []*waiter // by rank, and then by age
	attempts  map[netip.Prefix]int
	clearedAt time.Time // of attempts, which happens once a minute
}

type waiter struct {
	rank    int
	hasTurn chan struct{} // is closed
}

// take waits for a turn. Unless it returns an error, end has to be called. isKnown says that the user has logged in from
// that network before, which decides between equals.
func (t *turns) take(ctx context.Context, from netip.Prefix, isKnown bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}

	w := t.enqueue(from, isKnown)
	select {
	case <-w.hasTurn:
		return nil
	case <-ctx.Done():
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.waiting, w); i >= 0 {
		t.waiting = slices.Delete(t.waiting, i, i+1)
	} else { // it has just got its turn
		t.free++
		t.giveTurnsLocked()
	}
	return ctx.Err()
}

func (t *turns) enqueue(from netip.Prefix, isKnown bool) *waiter {
	t.mu.Lock()
	defer t.mu.Unlock()

	if time.Since(t.clearedAt) > time.Minute || len(t.attempts) >= maxCounts {
		t.attempts, t.clearedAt = map[netip.Prefix]int{}, time.Now()
	}
	t.attempts[from]++

	w := &waiter{rank: 2 * t.attempts[from], hasTurn: make(chan struct{})}
	if isKnown {
		w.rank--
	}
	place := sort.Search(len(t.waiting), func(i int) bool { return t.waiting[i].rank > w.rank })
	t.waiting = slices.Insert(t.waiting, place, w)
	t.giveTurnsLocked()
	return w
}

// end passes a turn on.
func (t *turns) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.free++
	t.giveTurnsLocked()
}

// forgive stops counting an attempt that has turned out to be right.
func (t *turns) forgive(from netip.Prefix) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.attempts[from]--; t.attempts[from] <= 0 {
		delete(t.attempts, from)
	}
}

func (t *turns) giveTurnsLocked() {
	for ; t.free > 0 && len(t.waiting) > 0; t.free-- {
		close(t.waiting[0].hasTurn)
		t.waiting = t.waiting[1:]
	}
}
