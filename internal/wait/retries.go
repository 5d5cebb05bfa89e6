package wait

import (
	"context"
	"time"
)

const firstRetryDelay = 100 * time.Millisecond

// Retries times the attempts at something that keeps failing. It is not safe for concurrent use.
type Retries struct {
	timeout      time.Duration
	backoff      Backoff
	firstFailure time.Time // zero: there was no pause since the last success
}

// NewRetries returns retries that end at a timeout after the first failure, or never if the timeout is negative.
func NewRetries(timeout, maxDelay time.Duration) Retries {
	return Retries{timeout: timeout, backoff: Backoff{First: firstRetryDelay, Max: maxDelay}}
}

// Pause waits after a failure, and reports whether another attempt should follow. None does if the time is over, or
// ctx ends. With a delay of 0 the pauses grow. No pause exceeds the longest delay, or the time that is left.
func (r *Retries) Pause(ctx context.Context, delay time.Duration) bool {
	if !r.HasFailed() {
		r.firstFailure = time.Now()
	}
	if delay <= 0 {
		delay = r.backoff.Next()
	}

	if r.timeout >= 0 {
		left := r.timeout - time.Since(r.firstFailure)
		if left <= 0 {
			return false
		}
		delay = min(delay, left)
	}
	return Sleep(ctx, min(delay, r.backoff.Max))
}

// HasFailed reports whether Pause was called since the last Reset.
func (r *Retries) HasFailed() bool {
	return !r.firstFailure.IsZero()
}

// Reset makes the next failure count as the first one. Call it after a success.
func (r *Retries) Reset() {
	r.firstFailure = time.Time{}
	r.backoff.Reset()
}
