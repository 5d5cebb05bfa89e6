package remoting

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// stallUnderPressure is how long a client may take for one read or write while others wait for memory.
const stallUnderPressure = time.Second

// budget is memory that requests wait for. It is safe for concurrent use.
type budget struct {
	limit   int64
	relieve func() // is called now and then while somebody waits; may be nil

	mu         sync.Mutex
	used       int64
	freed      chan struct{} // is closed when used shrinks; nil while nobody waits
	relievedAt time.Time
}

// take waits until n bytes fit, and takes them. More than the limit fits when nothing else is taken.
func (b *budget) take(ctx context.Context, n int) error {
	const interval = stallUnderPressure / 4

	for {
		b.mu.Lock()
		if b.used == 0 || b.used+int64(n) <= b.limit {
			b.used += int64(n)
			b.mu.Unlock()
			return nil
		}
		if b.freed == nil {
			b.freed = make(chan struct{})
		}
		freed, needsRelief := b.freed, b.relieve != nil && time.Since(b.relievedAt) >= interval
		if needsRelief {
			b.relievedAt = time.Now()
		}
		b.mu.Unlock()

		if needsRelief {
			b.relieve()
		}
		select {
		case <-freed:
		case <-time.After(interval):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// add counts memory that is in use already, even beyond the limit. A negative n gives memory back.
func (b *budget) add(n int) {
	if n == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()

	b.used += int64(n)
	if n < 0 && b.freed != nil {
		close(b.freed)
		b.freed = nil
	}
}

func (b *budget) inUse() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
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
