package remoting

import (
	"container/list"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// stallUnderPressure is how long a client may take for one read or write while others wait for its memory.
	stallUnderPressure = time.Second

	// evictionInterval is how often a budget that has waiters looks for holders that have stalled.
	evictionInterval = stallUnderPressure / 10
)

// pools are the budgets of the server, or a share of each of them.
//
// Large requests have a budget of their own, so that they never hold up small ones. A request takes from each budget at
// most once, and so never waits for memory that it holds itself.
type pools struct {
	smallRequests, largeRequests *budget // frames
	decompressed                 *budget // bodies
	decoded                      *budget // the properties and values of requests that have many
	responses                    *budget
}

func newPools(requestMemory, responseMemory int64) *pools {
	return &pools{
		smallRequests: &budget{limit: requestMemory / 4, evicts: true},
		largeRequests: &budget{limit: requestMemory / 8 * 3, evicts: true},
		decompressed:  &budget{limit: requestMemory / 4},
		decoded:       &budget{limit: requestMemory / 8},
		responses:     &budget{limit: responseMemory, evicts: true},
	}
}

// share returns pools that can take at most so many quarters of these.
func (p *pools) share(quarters int64) *pools {
	partOf := func(b *budget) *budget { return &budget{limit: b.limit / 4 * quarters, evicts: b.evicts, parent: b} }
	return &pools{
		smallRequests: partOf(p.smallRequests),
		largeRequests: partOf(p.largeRequests),
		decompressed:  partOf(p.decompressed),
		decoded:       partOf(p.decoded),
		responses:     partOf(p.responses),
	}
}

// ofRequests returns how much memory requests take.
func (p *pools) ofRequests() int64 {
	return p.smallRequests.inUse() + p.largeRequests.inUse() + p.decompressed.inUse() + p.decoded.inUse()
}

// holder is a connection, as a budget sees it.
type holder interface {
	// evictIfStalled closes the connection if its client is slow to send a request or to read responses.
	evictIfStalled()
}

// budget is memory that requests wait for, in the order in which they come. It is safe for concurrent use.
type budget struct {
	limit  int64
	parent *budget // counts the same memory too; may be nil
	evicts bool    // while somebody waits, the holders that have stalled are closed

	mu            sync.Mutex
	used          int64
	holders       map[holder]int64 // only if it evicts
	waiters       list.List        // of *waiter
	isEvictionDue bool             // a timer will call evict
}

type waiter struct {
	holder  holder
	bytes   int64
	granted chan struct{}
}

// take waits until n bytes fit, and takes them. More than the limit fits when nothing else is taken. Taking nothing
// waits only while the budget is overdrawn.
func (b *budget) take(ctx context.Context, h holder, n int) error {
	if err := b.takeOwn(ctx, h, int64(n)); err != nil || b.parent == nil {
		return err
	}

	err := b.parent.take(ctx, h, n)
	if err != nil {
		b.addOwn(h, -int64(n))
	}
	return err
}

// takeOwn is take without the parent.
func (b *budget) takeOwn(ctx context.Context, h holder, n int64) error {
	b.mu.Lock()
	if isNext := n == 0 || b.waiters.Len() == 0; isNext && b.fitsLocked(n) {
		b.countLocked(h, n)
		b.mu.Unlock()
		return nil
	}

	w := &waiter{holder: h, bytes: n, granted: make(chan struct{})}
	place := b.waiters.PushBack(w)
	if n == 0 {
		b.waiters.MoveToFront(place)
	}
	b.planEvictionLocked()
	b.mu.Unlock()

	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case <-w.granted:
		b.countLocked(h, -n)
	default:
		b.waiters.Remove(place)
	}
	b.grantLocked()
	return ctx.Err()
}

// add counts memory that is in use already, even beyond the limit. A negative n gives memory back.
func (b *budget) add(h holder, n int) {
	for ; b != nil && n != 0; b = b.parent {
		b.addOwn(h, int64(n))
	}
}

// addOwn is add without the parent.
func (b *budget) addOwn(h holder, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.countLocked(h, n)
	b.grantLocked()
}

func (b *budget) fitsLocked(n int64) bool { return b.used == 0 || b.used+n <= b.limit }

func (b *budget) countLocked(h holder, n int64) {
	if b.used += n; !b.evicts {
		return
	}

	if b.holders == nil {
		b.holders = map[holder]int64{}
	}
	if b.holders[h] += n; b.holders[h] == 0 {
		delete(b.holders, h)
	}
}

// grantLocked wakes the waiters in their order, and stops at the first one whose bytes do not fit.
func (b *budget) grantLocked() {
	for first := b.waiters.Front(); first != nil; first = b.waiters.Front() {
		w := first.Value.(*waiter)
		if !b.fitsLocked(w.bytes) {
			return
		}

		b.waiters.Remove(first)
		b.countLocked(w.holder, w.bytes)
		close(w.granted)
	}
}

func (b *budget) planEvictionLocked() {
	if b.evicts && !b.isEvictionDue {
		b.isEvictionDue = true
		time.AfterFunc(evictionInterval, b.evict)
	}
}

// evict closes the holders that have stalled, if somebody still waits.
func (b *budget) evict() {
	var holders []holder
	b.mu.Lock()
	if b.isEvictionDue = false; b.waiters.Len() > 0 {
		holders = slices.Collect(maps.Keys(b.holders))
		b.planEvictionLocked()
	}
	b.mu.Unlock()

	for _, h := range holders {
		h.evictIfStalled()
	}
}

func (b *budget) inUse() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// isOverdrawn reports whether the budget or its parent is beyond its limit.
func (b *budget) isOverdrawn() bool {
	return b.inUse() > b.limit || b.parent != nil && b.parent.isOverdrawn()
}

// allowance limits something that is refused when there is no room, such as the members of groups. A user who is no
// super user may have a quarter. It is safe for concurrent use.
type allowance struct {
	limit int

	mu     sync.Mutex
	used   int
	byUser map[string]int
}

// take reports whether there is room for n more, and counts them if so. user is empty for a super user.
func (a *allowance) take(user string, n int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.used+n > a.limit || user != "" && a.byUser[user]+n > max(a.limit/4, 1) {
		return false
	}
	if a.byUser == nil {
		a.byUser = map[string]int{}
	}
	a.used += n
	a.byUser[user] += n
	return true
}

func (a *allowance) giveBack(user string, n int) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.used -= n
	if left := a.byUser[user] - n; left > 0 {
		a.byUser[user] = left
	} else {
		delete(a.byUser, user)
	}
}

func (a *allowance) inUse() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.used
}

// stopwatch measures the read or the write that is in progress. It is safe for concurrent use.
type stopwatch struct{ since atomic.Pointer[time.Time] }

func (w *stopwatch) start() { w.since.Store(new(time.Now())) }

func (w *stopwatch) stop() { w.since.Store(nil) }

func (w *stopwatch) hasLasted(d time.Duration) bool {
	since := w.since.Load()
	return since != nil && time.Since(*since) >= d
}
