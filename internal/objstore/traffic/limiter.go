package traffic

import (
	"context"
	"slices"
	"sync"
)

// MaxInFlight is the number of requests that a [Transport] sends at once while the store does not throttle. Work that waits for
// many small requests needs no more goroutines than that.
const MaxInFlight = 64

// limiter bounds the requests in flight, as TCP bounds its window. It halves the limit when the store throttles, and raises it by
// one whenever as many requests have succeeded as the limit allows at once.
type limiter struct {
	mu        sync.Mutex
	limit     int
	inFlight  int
	successes int // since the limit has changed
	waiting   []chan ticket

	// cuts counts how often the limit was halved. The requests that were in flight then are likely to be throttled too, and must
	// not halve it again.
	cuts int
}

// ticket is the value of limiter.cuts when a request began.
type ticket int

// acquire waits until a request may be sent. Requests go in the order of their calls.
func (l *limiter) acquire(ctx context.Context) (ticket, error) {
	turn := make(chan ticket, 1)
	l.mu.Lock()
	l.waiting = append(l.waiting, turn)
	l.admit()
	l.mu.Unlock()

	select {
	case t := <-turn:
		return t, nil
	case <-ctx.Done():
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.waiting, turn); i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	} else { // it was admitted meanwhile
		l.inFlight--
		l.admit()
	}
	return 0, ctx.Err()
}

// release ends a request.
func (l *limiter) release(t ticket, isThrottled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	switch {
	case int(t) != l.cuts:
	case isThrottled:
		l.limit, l.successes = max(l.limit/2, 1), 0
		l.cuts++
	case l.successes+1 >= l.limit:
		l.limit, l.successes = min(l.limit+1, MaxInFlight), 0
	default:
		l.successes++
	}

	l.inFlight--
	l.admit()
}

func (l *limiter) admit() {
	for ; len(l.waiting) > 0 && l.inFlight < l.limit; l.waiting = l.waiting[1:] {
		l.inFlight++
		l.waiting[0] <- ticket(l.cuts)
	}
}
