package maintenance

import (
	"context"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// rateLimiter bounds how many bytes a second background work reads and writes, so that clients don't wait for the disk.
// It is safe for concurrent use.
type rateLimiter struct {
	bytesPerSecond int64 // 0 or less: no limit

	mu       sync.Mutex
	freeFrom time.Time // when enough time has passed for all bytes so far, at the rate
}

// minWait is the shortest wait. Shorter ones add up until it is worth it to wait.
const minWait = 5 * time.Millisecond

// wait is called before some bytes are read or written. It waits until enough time has passed for all bytes of earlier
// calls, not for these: a large piece makes the next call wait.
func (l *rateLimiter) wait(ctx context.Context, bytes int) error {
	if err := ctx.Err(); err != nil || l.bytesPerSecond <= 0 {
		return err
	}

	l.mu.Lock()
	now := time.Now()
	if l.freeFrom.Before(now) {
		l.freeFrom = now
	}
	pause := l.freeFrom.Sub(now)
	l.freeFrom = l.freeFrom.Add(time.Duration(float64(bytes) / float64(l.bytesPerSecond) * float64(time.Second)))
	l.mu.Unlock()

	if pause < minWait || wait.Sleep(ctx, pause) {
		return nil
	}
	return ctx.Err()
}
