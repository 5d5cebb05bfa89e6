package budget

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/runtime/waiting"
)

// Account is what one task or one plugin process holds of its owner's budget. Nil is the account of all that has no owner.
// Its methods are safe for concurrent use, except those for turns and for caches.
type Account struct {
	budget *budget
	isTask bool
	stop   func(error)
	waits  waiting.Reasons

	// budget.mu protects these:
	used     usage
	gauges   []*Gauge
	stopped  error // why; nil if it was not
	isClosed bool

	// Only the goroutine that converts the task's records uses these:
	hasTurn bool
	caches  []*Cache // that have entries
}

// Add charges bytes, or releases them if they are negative.
func (a *Account) Add(use Use, bytes int) {
	if a == nil || bytes == 0 {
		return
	}
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()

	a.add(use, int64(bytes))
}

func (a *Account) add(use Use, bytes int64) {
	if a.isClosed {
		return
	}

	b := a.budget
	a.used[use] += bytes
	b.used[use] += bytes
	if bytes < 0 {
		b.wake()
	} else if bytes > 0 {
		b.stopLargest()
	}
}

// AddOrStop is like Add for memory that is not taken yet. If that does not fit, it stops this account instead of the largest one,
// and returns the reason. what completes "there is no room for".
func (a *Account) AddOrStop(use Use, bytes int, what string) error {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	switch {
	case a.stopped != nil:
	case b.used.total()+int64(bytes) <= b.limit:
		a.add(use, int64(bytes))
	default:
		a.stopped = b.exceeded(fmt.Sprintf("there is no room for %s, which would take %s more", what, size(int64(bytes))))
		a.stop(a.stopped)
		b.count(actionStopped)
		b.wake()
	}
	return a.stopped
}

// Err returns why the account was stopped, or nil if it was not.
func (a *Account) Err() error {
	if a == nil {
		return nil
	}
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()

	return a.stopped
}

// Close releases all that was charged. Later charges are ignored.
func (a *Account) Close() {
	if a == nil {
		return
	}
	b := a.budget
	b.all.mu.Lock()
	defer b.all.mu.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()

	if a.isClosed {
		return
	}
	for use, bytes := range a.used {
		b.used[use] -= bytes
	}
	a.used, a.isClosed = usage{}, true
	b.wake()

	delete(b.accounts, a)
	if a.isTask {
		b.tasks--
	}
	if len(b.accounts) == 0 {
		delete(b.all.byOwner, b.owner)
		close(b.done)
	}
}

// Gauge charges memory that is measured instead of counted.
type Gauge struct {
	account *Account
	use     Use
	measure func() int
	charged int64 // protected by budget.mu
}

// Measure charges what a function returns, which is called a few times a second from another goroutine.
func (a *Account) Measure(use Use, measure func() int) *Gauge {
	if a == nil {
		return nil
	}
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()

	g := &Gauge{account: a, use: use, measure: measure}
	a.gauges = append(a.gauges, g)
	return g
}

// Update measures now.
func (g *Gauge) Update() {
	if g == nil {
		return
	}
	bytes := int64(g.measure())

	g.account.budget.mu.Lock()
	defer g.account.budget.mu.Unlock()
	g.account.add(g.use, bytes-g.charged)
	g.charged = bytes
}

// minBufferSize keeps a task of an owner with a small budget at a useful speed.
const minBufferSize = 128 << 10

// BufferSize returns the size for a buffer that a task fills before the budget can object, such as the answer to a fetch.
// It is at most wanted, and so small that those of as many tasks as an owner can have take an eighth of the budget.
func (a *Account) BufferSize(wanted int) int {
	if a == nil {
		return wanted
	}
	share := a.budget.limit / 8 / int64(max(a.budget.all.cfg.Tasks, 1))
	return int(min(int64(wanted), max(share, minBufferSize)))
}

// isAboveShare reports whether a part of the budget is used up, and this task holds more of it than an equal share.
func (a *Account) isAboveShare(use Use, part int64) bool {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.used[use] > b.limit/part && a.used[use] > b.limit/part/int64(max(b.tasks, 1))
}

// MustForgetSchemas reports whether a sink task has to start again, because the [Schemas] take too much.
func (a *Account) MustForgetSchemas() bool {
	if a == nil || !a.isAboveShare(Schemas, schemasPart) {
		return false
	}
	a.budget.count(actionRestarted)
	return true
}

// ReserveFetch waits until there is room for fetched records, and charges bytes as [Expected].
func (a *Account) ReserveFetch(ctx context.Context, bytes int) error {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	if !a.hasRoomToFetch() {
		defer a.beginWait("its other tasks to pass on the records that they have read")()
	}
	for !a.hasRoomToFetch() {
		if err := b.waitForRelease(ctx); err != nil {
			return err
		}
	}
	a.add(Expected, int64(bytes))
	return nil
}

// TryReserveFetch is like ReserveFetch, but reports false instead of waiting.
func (a *Account) TryReserveFetch(bytes int) bool { return a.reserveIf(a.hasRoomToFetch, bytes) }

// TryReserveUrgentFetch is for a fetch that may be needed before fetched records can leave. It reports false only while too
// many others are being decoded.
func (a *Account) TryReserveUrgentFetch(bytes int) bool {
	b := a.budget
	return a.reserveIf(func() bool { return a.stopped == nil && b.used[Expected]-a.used[Expected] < b.limit/fetchedPart }, bytes)
}

func (a *Account) reserveIf(hasRoom func() bool, bytes int) bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()

	if !hasRoom() {
		return false
	}
	a.add(Expected, int64(bytes))
	return true
}

// HasRoomToFetch reports whether the task may decode more of a fetch.
func (a *Account) HasRoomToFetch() bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()

	return a.hasRoomToFetch()
}

// hasRoomToFetch leaves out what the task itself expects, so that it never waits for itself. What it has fetched leaves as it
// goes on.
func (a *Account) hasRoomToFetch() bool {
	b := a.budget
	return a.stopped == nil && b.used[Fetched]+b.used[Expected]-a.used[Expected] < b.limit/fetchedPart
}

// beginWait notes for the task's status that it waits for memory, until the result is called.
func (a *Account) beginWait(what string) (end func()) {
	b := a.budget
	b.count(actionWaited)
	return a.waits.Begin(fmt.Sprintf("memory of user %s, whose %s is %s: for %s", b.owner, Key, size(b.limit), what))
}

// Waits returns other, or what the task waits for in its budget if other is nothing.
func (a *Account) Waits(other waiting.Reason) waiting.Reason {
	if a == nil || other.For != "" {
		return other
	}
	return a.waits.Longest()
}
