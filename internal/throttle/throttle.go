// Package throttle limits the rate of work that comes in pieces of any size. The token bucket of x/time/rate refuses a piece
// that is larger than its burst, so a [Throttle] charges such a piece in parts, as a debt that the next caller waits for.
package throttle

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/internal/wait"
)

// Throttle is a token bucket. A nil Throttle has no limit. It is safe for concurrent use.
type Throttle struct{ bucket *rate.Limiter }

// New returns a throttle whose bucket is empty at start, and holds the tokens of the time burst. It returns nil unless
// perSecond is positive.
func New(perSecond int64, burst time.Duration, start time.Time) *Throttle {
	if perSecond <= 0 {
		return nil
	}

	bucket := rate.NewLimiter(rate.Limit(perSecond), max(int(float64(perSecond)*burst.Seconds()), 1))
	bucket.ReserveN(start, bucket.Burst())
	return &Throttle{bucket}
}

// Take takes some tokens, also if the bucket lacks them.
func (t *Throttle) Take(tokens int) {
	if t == nil {
		return
	}
	for now, burst := time.Now(), t.bucket.Burst(); tokens > 0; tokens -= burst {
		t.bucket.ReserveN(now, min(tokens, burst))
	}
}

// Wait waits until the bucket has no debt. An error is that of ctx.
func (t *Throttle) Wait(ctx context.Context) error {
	if t == nil {
		return ctx.Err()
	}
	if debt := t.bucket.ReserveN(time.Now(), 0).Delay(); debt > 0 {
		wait.Sleep(ctx, debt)
	}
	return ctx.Err()
}
