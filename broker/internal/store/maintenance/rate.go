package maintenance

import (
	"context"
	"time"

	"github.com/penstockio/penstock/internal/throttle"
)

// rateLimiter bounds how many bytes a second background work reads and writes, so that clients don't wait for the disk.
// It is safe for concurrent use.
type rateLimiter struct{ bytes *throttle.Throttle }

// newRateLimiter returns a limiter, which has no limit unless bytesPerSecond is positive.
func newRateLimiter(bytesPerSecond int64) rateLimiter {
	const burst = 5 * time.Millisecond // makes up for a sleep that has taken too long
	return rateLimiter{throttle.New(bytesPerSecond, burst, time.Now())}
}

// wait is called before some bytes are read or written. It waits until enough time has passed for all bytes of earlier
// calls, not for these: a large piece makes the next call wait.
func (l rateLimiter) wait(ctx context.Context, bytes int) error {
	err := l.bytes.Wait(ctx)
	l.bytes.Take(bytes)
	return err
}
