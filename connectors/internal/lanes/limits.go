package lanes

import (
	"context"
	"sync"

	"github.com/penstockio/penstock/internal/wait"
)

// budget bounds the items and bytes of a queue (I3). One goroutine takes from it, and many free.
type budget struct {
	maxItems, maxBytes int
	freed              wait.Signal

	mu           sync.Mutex
	items, bytes int
}

// take counts an item, and reports whether there was room for it.
func (b *budget) take(bytes int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.items > 0 && (b.items >= b.maxItems || b.bytes+bytes > b.maxBytes) {
		return false
	}
	b.items, b.bytes = b.items+1, b.bytes+bytes
	return true
}

func (b *budget) free(items, bytes int) {
	b.mu.Lock()
	b.items, b.bytes = b.items-items, b.bytes-bytes
	b.mu.Unlock()

	b.freed.Set()
}

func (b *budget) held() (items, bytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.items, b.bytes
}

// Limiter adapts the number of concurrent requests to what a target takes. The limit halves when the target is overloaded,
// and grows by one after as many good responses as it allows. It is safe for concurrent use.
type Limiter struct {
	most int

	mu       sync.Mutex
	limit    int
	busy     int
	good     int // responses since the limit has changed
	released chan struct{}
}

// NewLimiter returns a limiter that begins with its highest limit.
func NewLimiter(most int) *Limiter {
	return &Limiter{most: most, limit: most, released: make(chan struct{})}
}

// Acquire waits until a request may begin. An error is that of ctx.
func (l *Limiter) Acquire(ctx context.Context) error {
	for {
		l.mu.Lock()
		if l.busy < l.limit {
			l.busy++
			l.mu.Unlock()
			return nil
		}
		released := l.released
		l.mu.Unlock()

		select {
		case <-released:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Release ends a request, and notes whether it has found the target overloaded.
func (l *Limiter) Release(isOverloaded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.busy--
	if isOverloaded {
		l.limit, l.good = max(1, l.limit/2), 0
	} else if l.good++; l.limit < l.most && l.good >= l.limit {
		l.limit, l.good = l.limit+1, 0
	}
	close(l.released)
	l.released = make(chan struct{})
}

// Limit returns how many requests may run at once now.
func (l *Limiter) Limit() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limit
}
